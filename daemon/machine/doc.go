// Package machine has the tasks that concern this machine as a whole.
//
// [Facts] reports its properties to its inventory step, and [Watcher] runs that step again when one changes. [Floor] ends a peer whose
// cluster is too old. [Shutdown] stops the pods in order before the machine goes down, and sends the last copies of volumes.
// [Withdrawer] takes the machine out of the cluster while it can't write to its disk.
package machine
