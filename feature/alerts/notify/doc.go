// Package notify writes the messages of alerts, and delivers them: as JSON, in Slack's form, to ntfy, or as mail.
//
// Its errors go into the replicated log. So they never quote a URL, a password or a server's answer, and the same fault always has
// the same words.
package notify
