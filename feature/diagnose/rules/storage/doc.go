// Package storage has the facts about a machine's volumes and shares, and the rules over them.
package storage
