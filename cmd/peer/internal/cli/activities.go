package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// activities has the progress text of each slow command, until it ends. ARGS stands for their arguments. Any other command waits for the
// peer, until it prints something.
var activities = map[string]string{
	"apply":           "waiting for the cluster to take the change",
	"backup":          "waiting for the backup",
	"context add":     "asking the machines for their cluster",
	"cp":              "copying",
	"delete":          "deleting ARGS",
	"deploy":          "waiting for the deployment",
	"doctor":          "checking the machines",
	"image load":      "waiting for the peer to unpack the images",
	"image prune":     "removing unused images",
	"install":         "installing the service",
	"job cancel":      "waiting for the runs of ARGS to end",
	"job run":         "waiting for the run of ARGS",
	"join":            "joining the cluster",
	"lab down":        "removing the lab",
	"lab start":       "waiting for the machine to start",
	"lab up":          "waiting for the lab's machines",
	"leave":           "waiting for this machine to leave",
	"machine add":     "setting up ARGS",
	"machine balance": "waiting for pods to move",
	"machine demote":  "demoting ARGS",
	"machine drain":   "waiting for the pods and volumes of ARGS to move",
	"machine remove":  "removing ARGS",
	"restart":         "waiting for the restart of ARGS",
	"restore":         "restoring the backup",
	"roll":            "waiting for the rollout of ARGS",
	"rollback":        "rolling back ARGS",
	"secret check":    "asking all machines for the secret",
	"sim":             "simulating",
	"switch":          "waiting for the switch of ARGS",
	"upgrade":         "waiting for the machines to upgrade",
	"volume backup":   "waiting for the backup of ARGS",
	"volume backups":  "reading the backups of ARGS",
	"volume move":     "waiting for the data of ARGS to move",
	"volume recover":  "recovering ARGS",
	"volume restore":  "waiting for the data of ARGS to be restored",
	"volume verify":   "verifying the backups of ARGS",
	"wait":            "waiting for ARGS",
}

// withoutProgress lists the commands that give the terminal to another program, or that run until they are stopped.
var withoutProgress = []string{"edit", "exec", "lab exec", "lab log", "up"}

// activityOf returns the progress text of a command, or "". A brief activity ends with the command's first output.
func activityOf(cmd *cobra.Command, args []string) (activity string, brief bool) {
	name := nameOf(cmd)
	isSet := func(flag string) bool {
		f := cmd.Flags().Lookup(flag)
		return f != nil && f.Value.String() == "true"
	}

	switch {
	case slices.Contains(withoutProgress, name) || (cmd.Hidden && activities[name] == "") || isSet("follow") || isSet("watch"):
		return "", false
	case name == "apply" && isSet("wait"):
		return "waiting for the rollout", false
	case activities[name] == "":
		return "waiting for the peer", true
	}
	return strings.TrimSpace(strings.Replace(activities[name], "ARGS", strings.Join(args, " "), 1)), false
}
