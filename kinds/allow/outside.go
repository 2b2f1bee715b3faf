package allow

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

const (
	fieldOutside = "spec.to.outside"
	fieldExcept  = "spec.to.except"
)

// isOutside reports whether an Allow is for connections to the outside, and not for those between pods.
func isOutside(o *lifecycle.Object) bool { return o.Fields.Has(fieldOutside) }

func outsideRules(f api.Fields, add api.Report) {
	if !f.Has(fieldOutside) {
		if f.Has(fieldExcept) {
			add(fieldExcept, "there is nothing to take these addresses from; add to.outside, as in [0.0.0.0/0, \"::/0\"]")
		}
		return
	}

	if f.Has("spec.to.namespace") || len(f.Keys("spec.to.labels")) > 0 {
		add(fieldOutside, "an Allow leads either to pods or to the outside; write one Allow for each")
	}
	if f.Has("spec.from.namespace") {
		add("spec.from.namespace", "an Allow with to.outside limits only the pods of its own namespace; leave this out")
	}

	for _, path := range []string{fieldOutside, fieldExcept} {
		for _, text := range f.Strings(path) {
			if _, err := routing.ParseRange(text); err != nil {
				add(path, "%v", err)
			}
		}
	}
}

// outsideOf returns the addresses that an Allow leads to, or nil if it leads to pods.
func outsideOf(o *lifecycle.Object) *policy.Outside {
	if !isOutside(o) {
		return nil
	}
	return &policy.Outside{Ranges: ranges(o.Fields, fieldOutside), Except: ranges(o.Fields, fieldExcept)}
}

func ranges(f api.Fields, path string) (list []netip.Prefix) {
	for _, text := range f.Strings(path) {
		if p, err := routing.ParseRange(text); err == nil {
			list = append(list, p)
		}
	}
	return list
}

// bypasses reports the pods whose traffic can bypass the Allows. An Allow with to.outside gets a warning for the pods that it
// selects. Any other gets a hint for the pods of its namespace.
func bypasses(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	var pods []*lifecycle.Object
	if isOutside(o) {
		pods = backend.Labelled(s, o.Key.Namespace, o.Fields.Map("spec.from.labels"))
	} else if s.Asked {
		pods = s.In("Pod", o.Key.Namespace)
	}

	told := map[string]bool{}
	for _, p := range pods {
		field, way := bypass(p.Fields)
		owner := pod.Owner(p)
		if field == "" || told[owner] {
			continue
		}

		told[owner] = true
		f := finding.Finding{
			Code: allowBypassed, Severity: finding.Warning,
			Sentence: fmt.Sprintf("%s does not limit what %s sends through %s", o.Key, owner, way),
			Remedy:   finding.Advise("Remove %s from %s, or limit that traffic with a firewall.", field, owner),
		}
		if !isOutside(o) {
			f = finding.Hint(f.Code, fmt.Sprintf("the Allows of %s don't cover %s in %s", o.Key.Namespace, owner, way),
				finding.Advise("If that is not intended, remove its %s.", field))
		}
		list = append(list, f)
	}
	return list
}

// bypass returns the field that gives a pod such a way, and words for the way. Both are empty if the pod has none.
func bypass(f api.Fields) (field, way string) {
	switch {
	case slices.Contains(f.Strings("spec.host"), "network"):
		return "spec.host", "its machine's network"
	case len(f.Keys("spec.network.interfaces")) > 0:
		return "spec.network.interfaces", "its additional interfaces"
	}
	return "", ""
}

// OutsideRefusal is a connection from a pod to the outside that the pod's machine has refused.
type OutsideRefusal struct {
	From service.Pod
	To   netip.Addr
	Port policy.Port
	// Limiting lists the Allows that limit the pod.
	Limiting []policy.Allow
	Repeated bool
}

// Finding describes the refusal for its pod. A single one may be a test of the limit, so it is a notice.
func (r OutsideRefusal) Finding() finding.Finding {
	var keys []api.Key
	for _, a := range r.Limiting {
		keys = append(keys, a.Key)
	}

	f := finding.Finding{
		Object: r.From.Key, Code: ConnectionRefused, Severity: finding.Notice,
		Figures: map[string]string{
			"address": r.To.String(), "protocol": r.Port.Protocol, "port": strconv.Itoa(int(r.Port.Port)),
		},
		Sentence: fmt.Sprintf("its connections to %s port %d of %s are refused by the limits of %s",
			strings.ToUpper(r.Port.Protocol), r.Port.Port, r.To, firstKeys(keys)),
		Remedy: finding.Advise("If it should connect, add or correct an Allow in namespace %s, with to: {outside: [%q]} and %s port %d.",
			r.From.Namespace, r.To, r.Port.Protocol, r.Port.Port),
	}
	if r.Repeated {
		f.Severity = finding.Warning
	}
	return asCause(f)
}
