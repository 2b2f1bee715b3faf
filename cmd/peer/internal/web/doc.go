// Package web is the dashboard: a server on the user's own computer, and the page that it serves.
//
// The server holds the user's credentials, and the browser only a token for the server. guard.go decides who may talk to it.
// The page reads through calls.go and streams.go. Its buttons run commands of the program (commands.go), and its editor
// plans and applies specs, forms and Compose files (editor.go).
//
// The page is in assets, as plain modules that need no build. Start reading at assets/main.js.
package web
