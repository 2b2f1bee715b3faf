package remote

import (
	"strings"

	"starling.dev/starling/api"
)

// olderJoinCode returns the code for the message of a `peer join` whose release prints none, or "".
func olderJoinCode(message string) string {
	if strings.Contains(message, "no peer to join through") {
		return api.MachineUnreachable
	}
	_, rest, _ := strings.Cut(message, "belongs to cluster ")
	if cluster, _, ok := strings.Cut(rest, " already"); ok {
		return api.AlreadyExists + " " + cluster
	}
	return ""
}
