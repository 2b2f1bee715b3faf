// Package inspect has the commands that only look: get, status, why, top, history, events, analyze, metrics, explain, verify and debug.
package inspect
