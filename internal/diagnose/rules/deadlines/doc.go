// Package deadlines has the rules about things that must be renewed in time: the copies of volumes, and tokens.
package deadlines
