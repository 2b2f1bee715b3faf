package exemption

import (
	"slices"
	"strings"

	"starling.dev/starling/lifecycle"
)

// PassedLogin is the name of the topic of sites that pass their own basic login on to their pods.
const PassedLogin = "passed-login"

func passedLogin() Topic {
	return Topic{
		Name: PassedLogin, Keeps: "passes the passwords of auth.basic on to its pods",
		Before: "If the program reads the header Authorization itself, write auth.passPassword: true, or the label " +
			"basicauth.removeheader=false.",
		Uses: func(c lifecycle.Cluster) (uses []Use) {
			isBasic := func(path string) bool { return strings.HasSuffix(path, ".auth.basic") }
			for _, o := range c.Objects("Site") {
				if !o.Deleted && slices.ContainsFunc(o.Fields.Paths(), isBasic) {
					uses = append(uses, Use{Object: o.Key})
				}
			}
			return uses
		},
	}
}
