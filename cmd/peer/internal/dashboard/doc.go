// Package dashboard has the command dashboard, which connects package web to a peer and to the other commands.
package dashboard
