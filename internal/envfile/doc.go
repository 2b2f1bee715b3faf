// Package envfile reads .env files with the meaning that Docker Compose gives them. Unlike Compose's own reader, it
// limits what a file can expand to, and its errors and warnings name the line and never quote a value.
package envfile
