package allow

import (
	"cmp"
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
)

// describe implements [lifecycle.Explainer.Describe].
func describe(_ *lifecycle.Scene, of lifecycle.Subject) []string {
	o := of.Object
	rest := "connections from and to its namespace's pods need an Allow, " +
		"except DNS, those from the pod's own machine, and those to the outside unless limited"
	if isOutside(o) {
		rest = "it does not limit connections between pods"
	}
	return []string{"it " + permission(o), rest}
}

// permission describes the permitted connections, as in "lets all pods of shop connect to ...".
func permission(o *lifecycle.Object) string {
	side := allowSide(o, "spec.from")
	from, to := podsOf(side), podsOf(allowSide(o, "spec.to"))
	if side.Namespace == AnyNamespace && len(side.Labels) == 0 {
		from = "everybody"
	}

	if isOutside(o) {
		if to = finding.List(o.Fields.Strings(fieldOutside)); to == "" {
			return fmt.Sprintf("lets %s connect to no address outside", from)
		}
		if except := finding.List(o.Fields.Strings(fieldExcept)); except != "" {
			to += " except " + except
		}
	}
	return fmt.Sprintf("lets %s connect to %s, at %s", from, to, cmp.Or(finding.List(portsOf(o.Fields)), "all ports"))
}

func podsOf(side policy.Side) string {
	namespace := side.Namespace
	if namespace == AnyNamespace {
		namespace = "any namespace"
	}
	if len(side.Labels) == 0 {
		return "all pods of " + namespace
	}
	return fmt.Sprintf("the pods of %s with %s", namespace, strings.Join(backend.Pairs(side.Labels), ", "))
}

func portsOf(f api.Fields) (ports []string) {
	for _, name := range f.Keys("spec.ports") {
		at := api.Child("spec.ports", name)
		numbers := fmt.Sprint(f.Int(at + ".port"))
		if f.Has(at + ".lastPort") {
			numbers += fmt.Sprint("-", f.Int(at+".lastPort"))
		}
		ports = append(ports, numbers+"/"+f.String(at+".protocol"))
	}
	return ports
}
