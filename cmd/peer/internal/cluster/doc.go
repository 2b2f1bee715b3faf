// Package cluster has the commands that look after a cluster: machine, invite, context, doctor, upgrade, backup, restore and alert.
package cluster
