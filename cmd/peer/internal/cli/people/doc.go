// Package people has the commands login, user and can.
package people
