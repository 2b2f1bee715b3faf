// Package people has the commands login, logout, whoami, user and can.
package people
