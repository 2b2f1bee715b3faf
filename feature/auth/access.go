package auth

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/v1/apiv1connect"
)

// Callers is a set of the kinds of callers.
type Callers uint8

// The kinds of callers.
const (
	// Person is whoever can open the machine's own socket, which only root can.
	Person Callers = 1 << iota
	// Manager is another machine of the cluster with the rank manager, as mutual TLS and the authorisation log have shown.
	Manager
	// Member is like Manager, for the rank member.
	Member
	// User is a person who has logged in, a token, or a pod with access.
	User

	// Machines are the other machines, of both ranks.
	Machines = Manager | Member
)

// scope says where a user needs the right of a call.
type scope uint8

const (
	// named means at each object that the request names.
	named scope = iota
	// anywhere is like named, but one namespace is enough if the request names no object. The server then checks the rest.
	anywhere
	// everywhere means in the whole cluster.
	everywhere
)

// rule is one row of the table.
type rule struct {
	callers Callers
	// action names the call in a refusal. It is empty if every kind of caller may make it.
	action string
	// A user needs the right in the scope.
	right Right
	scope scope
}

func anyone(r Right, s scope) rule { return rule{Person | Machines | User, "", r, s} }
func trusted(action string, r Right, s scope) rule {
	return rule{Person | Manager | User, action, r, s}
}
func people(action string, r Right, s scope) rule { return rule{Person | User, action, r, s} }
func machines(action string) rule                 { return rule{callers: Machines, action: action} }

// table has a row for each call, by its name. Managers make the calls that a peer passes on to the machine of a pod or a volume,
// or that it asks all machines. Members make only those that they need to run their own pods, and the handlers limit these further.
var table = map[string]rule{
	// Changes.
	"Apply":    people("changing the cluster", Change, anywhere),
	"Rollback": people("changing the cluster", Change, anywhere),
	"Plan":     people("planning a change", Change, anywhere),

	"RollbackWithData": people("changing the cluster", Change, anywhere),
	"FailRevision":     people("changing the cluster", Change, anywhere),
	"Update":           people("changing the cluster", Change, named),
	"Fork":             people("forking a project", Change, anywhere),

	// The replicated state, of which each machine has its own copy.
	"Get":      people("reading objects", Read, named),
	"Why":      people("explaining objects", Read, named),
	"History":  people("reading the history", Read, named),
	"Events":   people("reading events", Read, named),
	"Watch":    people("watching objects", Read, named),
	"Overview": people("watching the cluster", Read, anywhere),
	"Machines": people("listing the machines", Read, anywhere),
	"PlanLoss": people("planning the loss of a machine", Read, anywhere),
	"Analyze":  people("analyzing steps", Read, everywhere),
	"Verify":   people("verifying lifecycles", Read, anywhere),
	"Explain":  people("explaining fields", Read, anywhere),
	"Debug":    people("reading a peer's figures", Read, everywhere),

	// Containers, and a machine's own state.
	"Status":     trusted("reading another machine's status", Read, named),
	"Logs":       trusted("reading logs on another machine", Read, named),
	"Exec":       trusted("running a command on another machine", Enter, named),
	"RunOneOff":  people("running a one-off command", Enter, named),
	"Copy":       trusted("copying files on another machine", Enter, named),
	"Forward":    trusted("forwarding a port to another machine", Enter, named),
	"Top":        trusted("reading another machine's usage", Read, anywhere),
	"Judge":      people("judging a rollout", Read, anywhere),
	"Series":     people("reading the history of usage", Read, named),
	"Tunnels":    trusted("reading another machine's tunnels", Read, everywhere),
	"RoundTrips": trusted("reading another machine's round trips", Read, everywhere),
	"Doctor":     trusted("checking another machine", Read, everywhere),
	"Health":     trusted("reading another machine's health", Read, everywhere),
	"Observe":    machines("exchange findings"),
	"Measure":    {callers: Manager, action: "reading a machine's measurements"},

	"AwaitMaintenance": trusted("confirming a maintenance on another machine", Change, named),

	"TakeTurn":      {callers: Manager, action: "taking the turn of a project"},
	"ConfirmDrain":  machines("confirm that a pod has left its services"),
	"AwaitRequests": machines("wait for the requests of sites"),
	"WakePod":       machines("wake a pod for one that depends on it"),

	// Membership.
	"Invite":        people("inviting a machine", Manage, everywhere),
	"RemoveMachine": people("removing a machine", Manage, everywhere),
	"DemoteMachine": trusted("demoting a machine", Manage, everywhere),
	"ResetQuorum":   people("resetting the quorum", Manage, everywhere),

	// Users. A manager passes the first one on to the oldest manager.
	"EnableUsers": trusted("adding a user", Manage, everywhere),
	"ChangeUser":  people("changing a user", Grant, anywhere),
	"Users":       people("listing the users", Read, anywhere),
	"Can":         people("checking a right", Read, anywhere),

	// Images and releases.
	"Images":        anyone(Read, anywhere),
	"ExportImage":   trusted("saving another machine's image", Change, anywhere),
	"LoadImage":     people("loading an image", Privileged, everywhere),
	"RemoveImages":  people("removing an image", Privileged, everywhere),
	"LoadRelease":   people("loading a release", Manage, everywhere),
	"ExportRelease": anyone(Manage, everywhere),

	// Custom loops. One that is attached decides about the objects of all namespaces.
	"Attach": people("attaching a loop", Privileged, everywhere),
	"Finish": people("answering for a loop", Privileged, everywhere),

	// Secrets and data.
	"Backup":       people("making a backup", Manage, everywhere),
	"Reveal":       people("revealing a secret", Reveal, named),
	"CheckSecret":  trusted("checking a secret on other machines", Read, named),
	"ExportSecret": machines("fetch values"),
	"Volumes":      trusted("listing another machine's data", Read, anywhere),
	"SendVolume":   machines("send a volume"),
	"ImportVolume": people("importing data into a volume", Manage, everywhere),
	"TakeSnapshot": {callers: Manager, action: "taking a snapshot on a machine"},
	"Backups":      trusted("reading backups on another machine", Change, named),
	"DiscardData":  trusted("discarding data on another machine", Change, named),

	"DuplicateData": trusted("copying data on another machine", Change, named),
	"ConvertVolume": trusted("converting a volume on another machine", Change, named),
}

// ofManagers holds the calls that people can't make on a member. Each value completes "only managers can".
var ofManagers = map[string]string{
	"Apply":            "change the cluster",
	"Rollback":         "change the cluster",
	"RollbackWithData": "change the cluster",
	"RunOneOff":        "run one-off commands",
	"FailRevision":     "change the cluster",
	"Update":           "change the cluster",
	"Fork":             "fork projects",
	"Invite":           "invite machines",
	"DemoteMachine":    "demote machines",
	"ResetQuorum":      "vote",
	"EnableUsers":      "add users",
	"ChangeUser":       "change users",
	"LoadImage":        "load images",
	"ImportVolume":     "import data",
	"LoadRelease":      "begin an upgrade",
	"Backup":           "back up the cluster",
	"AwaitMaintenance": "confirm a maintenance",
	"CheckSecret":      "ask other machines for their secrets",
}

func nameOf(procedure string) string {
	return strings.TrimPrefix(procedure, "/"+apiv1connect.StarlingName+"/")
}

func ruleOf(procedure string) (rule, bool) {
	r, known := table[nameOf(procedure)]
	return r, known
}

// Check returns an error with the code Unauthorized unless a kind of caller may call a procedure, such as /starling.v1.Starling/Get.
// A user also needs the call's right.
func Check(caller Callers, procedure string) error {
	r, known := ruleOf(procedure)
	switch {
	case !known:
		return api.Errorf(api.Unauthorized, "nobody may call %s", procedure)
	case r.callers&caller != 0:
		return nil
	case r.callers == Machines:
		return api.Errorf(api.Unauthorized, "only other machines can %s", r.action)
	case r.callers&Manager != 0:
		return api.Errorf(api.Unauthorized, "%s is only possible from a manager", r.action)
	}
	return api.Errorf(api.Unauthorized, "%s is only possible through the machine's own socket", r.action)
}
