// Package containers has the commands that reach into containers: logs, exec, cp and forward.
package containers
