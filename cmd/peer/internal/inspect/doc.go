// Package inspect has the commands that only look, such as get, apps, status, why, top and history.
package inspect
