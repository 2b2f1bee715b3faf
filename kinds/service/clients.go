package service

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// This file links clients and servers by the names that the clients have looked up. Most specs don't say who calls whom.

const (
	clientErrors  = "ClientErrors"
	serverAtFault = "ServerAtFault"
)

var clientDocs = []finding.Doc{
	{Code: clientErrors, Means: "A pod that has looked up the service or deployment keeps writing an error, which may concern it."},
	{Code: serverAtFault, Means: "The pod has looked up a service, deployment or internal site that is down, was deleted, or has a warning."},
}

// affects implements [lifecycle.Explainer.Affects].
func affects(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	key := of.Object.Key
	if key.Kind == "Pod" && of.Eval.Goal != api.TargetStopped {
		return faultyServers(s, of)
	}
	if (key.Kind != "Service" && key.Kind != "Deployment") || !of.Works() {
		return nil
	}

	for _, f := range s.Once(clientErrors, func() []finding.Finding { return errorsOfClients(s) }) {
		if f.Object == key {
			list = append(list, f)
		}
	}
	return list
}

// server is a service, a deployment or an internal site that a pod has looked up.
type server struct {
	key          api.Key
	exists, down bool
	pods         map[api.Key]bool
	// machines names some of the machines of its pods.
	machines []string
	// emptied is the severity with which one of its pods has lost the files of a volume.
	emptied finding.Severity
	// recent says that the pod has looked it up in the last minutes.
	recent bool
}

// serversOf returns the servers that a pod has looked up, except those that lead to itself.
func serversOf(s *lifecycle.Scene, client *lifecycle.Object) (list []server) {
	type memoKey string
	const fresh = 2 * time.Minute // a machine does not announce that a lookup has aged

	for _, f := range s.Observed(client.Key) {
		if f.Code != pod.NamesUsed {
			continue
		}

		for full := range strings.FieldsSeq(f.Figures[pod.FigureNames]) {
			for _, sv := range s.Memo(memoKey(full), func() any { return named(s, full) }).([]server) {
				sv.recent = slices.Contains(strings.Fields(f.Figures[pod.FigureRecent]), full) && s.Now.Sub(f.Observed) < fresh
				if !sv.pods[client.Key] {
					list = append(list, sv)
				}
			}
		}
	}
	return list
}

// named returns the server with a name of the form NAME.NAMESPACE. If there is none, it returns all that may have been deleted.
func named(s *lifecycle.Scene, full string) []server {
	name, namespace, _ := strings.Cut(full, ".")
	asService := api.Key{Kind: "Service", Namespace: namespace, Name: name}
	asDeployment := api.Key{Kind: "Deployment", Namespace: namespace, Name: name}

	if o, ok := s.Cluster.Object(asService); ok && !o.Deleted {
		return []server{serverOf(s, Entry(o))}
	}
	if o, ok := s.Cluster.Object(asDeployment); ok && !o.Deleted {
		return []server{serverOf(s, service.Spec{Key: o.Key, Parent: o.Key.String()})}
	}
	asSite := api.Key{Kind: "Site", Namespace: namespace, Name: name}
	gone := []server{{key: asService, down: true}, {key: asDeployment, down: true}}
	switch o, ok := s.Cluster.Object(asSite); {
	case !ok || o.Deleted:
		return append(gone, server{key: asSite, down: true})
	case o.Fields.Bool("spec.internal"):
		return []server{{key: asSite, exists: true}} // its own findings say whether it is down
	}
	return gone
}

func serverOf(s *lifecycle.Scene, spec service.Spec) server {
	const most = 3 // machines
	pods := backend.Of(s, spec)
	sv := server{key: spec.Key, exists: true, down: len(pods.Serving(s)) == 0, pods: map[api.Key]bool{}}
	for _, o := range pods {
		sv.pods[o.Key] = true
		for _, f := range s.Observed(o.Key) {
			if f.Code == pod.VolumeEmptied {
				sv.emptied = max(sv.emptied, f.Severity)
			}
		}
		if m := o.Select("status.machine").String("status.machine"); m != "" && len(sv.machines) < most && !slices.Contains(sv.machines, m) {
			sv.machines = append(sv.machines, m)
		}
	}
	return sv
}

// unreached lists the kinds of errors that a client reports if its server is down.
const unreached = "refused,unreachable,timeout,name"

// faultyServers suspects the servers of a pod. The pod's own findings cover those in its dependsOn.
func faultyServers(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	o := of.Object
	complains := slices.ContainsFunc(errorsOf(s, o), func(f finding.Finding) bool {
		return f.Severity >= finding.Warning && slices.Contains(strings.Split(unreached, ","), f.Figures[finding.FigureCause])
	})
	hasErrors := len(errorsOf(s, o)) > 0 // those that have stopped may stem from a server's restart
	waits := len(pod.AwaitedNow(s, o.Key)) > 0

	servers := serversOf(s, o)
	for _, sv := range servers {
		seen, _ := s.See(sv.key)
		rolling := !sv.down && seen.Eval.Verdict == lifecycle.Progressing
		if rolling || (of.Works() && slices.Contains(pod.Dependencies(s, o.Fields), sv.key)) {
			continue
		}

		f := finding.Finding{
			Code: serverAtFault, Severity: finding.Notice, Because: sv.key, Suspects: true, ServerDown: sv.down,
			Figures: map[string]string{"server": sv.key.String()}, Sentence: fmt.Sprintf("%s uses %s", pod.Owner(o), sv.key),
		}
		if sv.down {
			f.Figures[finding.FigureExplains] = unreached
		}
		if slices.ContainsFunc(errorsOf(s, o), func(e finding.Finding) bool { return isTimeout(e) && mayConcern(e, sv, servers) }) {
			f.Figures[finding.FigureUnreached] = strings.Join(sv.machines, " ")
		}
		if hasErrors || waits || sv.emptied != finding.None || (sv.down && sv.recent) {
			f.Figures[finding.FigureInvolved] = "true"
		}
		if sv.down && sv.exists {
			f.Sentence += ", which is down"
		}
		if (sv.down && sv.recent) || complains || sv.emptied >= finding.Warning {
			f.Severity = finding.Warning
		}
		if cause := relayedCause(s, o, sv); cause != "" && !sv.down {
			f.Severity, f.Figures[finding.FigureExplains] = finding.Warning, cause
		}
		list = append(list, f)
	}
	return list
}

// exhausted lists the kinds of errors whose remedy is a change of the pod in which they arise.
const exhausted = "space,memory,files,readonly"

// relayedCause returns the kind of such an error that a client and its server report about the same file, or "".
func relayedCause(s *lifecycle.Scene, client *lifecycle.Object, sv server) string {
	for _, e := range errorsOf(s, client) {
		cause, file := e.Figures[finding.FigureCause], finding.FileIn(e.Figures["line"])
		if e.Severity < finding.Warning || file == "" || !slices.Contains(strings.Split(exhausted, ","), cause) {
			continue
		}

		same := func(f finding.Finding) bool {
			return f.Severity >= finding.Warning && f.Figures[finding.FigureCause] == cause && finding.FileIn(f.Figures["line"]) == file
		}
		for key := range sv.pods { // the order has no effect
			if slices.ContainsFunc(s.Observed(key), same) {
				return cause
			}
		}
	}
	return ""
}

// errorsOfClients returns the errors in the output of all pods, each as a finding of the servers that it may concern: those that the
// line names, or else the pod's only one.
func errorsOfClients(s *lifecycle.Scene) (list []finding.Finding) {
	for o := range backend.Reporting(s, pod.ErrorsInOutput) {
		errs := errorsOf(s, o)
		if o.Deleted || len(errs) == 0 || errs[0].Figures["line"] == "" || errs[0].Figures[pod.FigureOngoing] == "" {
			continue
		}

		line := errs[0].Figures["line"]
		servers := slices.DeleteFunc(serversOf(s, o), func(sv server) bool { return !sv.exists })
		for _, sv := range servers {
			said := func(f finding.Finding) bool { return f.Object == sv.key && f.Figures["client"] == pod.Owner(o) }
			if !mayConcern(errs[0], sv, servers) || slices.ContainsFunc(list, said) {
				continue
			}
			list = append(list, finding.Finding{
				Object: sv.key, Code: clientErrors, Severity: finding.Notice, Since: errs[0].Since, Observed: errs[0].Observed,
				Figures:  map[string]string{"client": pod.Owner(o), "line": line},
				Sentence: fmt.Sprintf("%s uses %s, and reports an error that may concern it: %q", pod.Owner(o), sv.key, line),
				Remedy:   finding.Run("Ask about the client with %s.", "peer why "+pod.Owner(o)),
			})
		}
	}
	return list
}

// mayConcern reports whether a client's error may be about one of its servers: the line names that, or no other exists.
func mayConcern(e finding.Finding, sv server, all []server) bool {
	hasOthers := slices.ContainsFunc(all, func(other server) bool { return other.exists && other.key != sv.key })
	return !hasOthers || strings.Contains(strings.ToLower(e.Figures["line"]), sv.key.Name)
}

func isTimeout(e finding.Finding) bool {
	return e.Severity >= finding.Warning && e.Figures[finding.FigureCause] == finding.ExplainsTimeouts
}

func errorsOf(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	for _, f := range s.Observed(o.Key) {
		if f.Code == pod.ErrorsInOutput {
			list = append(list, f)
		}
	}
	return list
}
