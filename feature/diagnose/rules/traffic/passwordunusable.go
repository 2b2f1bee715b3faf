package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var passwordUnusable = rules.Rule[Setup]{
	Kind: "Site", Code: site.PasswordUnusable,
	Means: "A user's password is a hash that sites can't check, so that user is never admitted.",
	Judge: func(s Setup) (list []finding.Finding) {
		for _, u := range s.Unusable {
			set := "peer secret set " + u.Secret.String()
			f := finding.Finding{
				Object: s.Site, Severity: finding.Warning,
				Sentence: fmt.Sprintf("it never admits %s, whose value in %s is a hash that it can't check", u.Name, u.Secret),
				Remedy:   finding.Run("Pass the password itself, or a hash of bcrypt with a cost of 14 at most, to %s.", set+" "+u.Name),
			}
			if u.HasLines { // the names in it are a part of the secret, and stay out of the finding
				f.Sentence = fmt.Sprintf("the value %s of %s holds the htpasswd lines of other users; they can't log in", u.Name, u.Secret)
				f.Remedy = finding.Run("Each user needs a value of that name. Pass each line to %s, and remove the old value.", set+" USER")
			}
			list = append(list, f)
		}
		return list
	},
}
