// Package deadlines has the rules about things that age: the copies of volumes, data that was set aside, and tokens.
package deadlines
