package service

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
)

// FieldAdmit lists the other projects that may connect to the pods of a service or deployment.
const FieldAdmit = "spec.admit"

// AdmitField returns the declaration of [FieldAdmit].
func AdmitField() api.Field {
	return api.Field{Path: FieldAdmit, Type: api.TypeStrings, Since: level.Privacy,
		Doc: "The other projects whose pods may connect to its pods, at all ports, as in [blog], or [\"*\"] for everybody. " +
			"It only opens, also in a namespace with Allows. A change restarts nothing, and affects only new connections."}
}

// CheckAdmit checks [FieldAdmit].
func CheckAdmit(f api.Fields, add api.Report) {
	for _, project := range f.Strings(FieldAdmit) {
		if err := api.CheckName(project); err != nil && project != "*" {
			add(FieldAdmit, "%q is not the name of a project: %v", project, err)
		}
	}
}
