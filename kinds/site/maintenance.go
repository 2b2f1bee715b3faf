package site

import (
	"cmp"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// The fields of a site's own switch for maintenance. They are no part of the spec, so neither an apply nor a rollback changes them.
const (
	FieldMaintenance = groupMaintenance + ".enabled"
	FieldAdmit       = groupMaintenance + ".admit"
	FieldRetryAfter  = groupMaintenance + ".retryAfter"
)

// PhaseMaintenance is the phase of a site while that switch is on, or its project is in maintenance.
const PhaseMaintenance = "in maintenance"

// DefaultRetryAfter is how long a maintenance asks visitors to wait, unless a person chooses a time.
const DefaultRetryAfter = 5 * time.Minute

const (
	groupMaintenance = "lifecycle.maintenance"
	// derivedMaintenance is present while a site is in maintenance. No step reads it.
	derivedMaintenance = "maintenance"
)

var maintenanceFields = []api.Field{
	{Path: FieldMaintenance, Type: api.TypeBool,
		Doc: "Whether visitors get 503 with the site's error page. With tls.passthrough, their connections are closed instead."},
	{Path: FieldAdmit, Type: api.TypeStrings,
		Doc: "The addresses or ranges of the visitors that still reach the pods. The site's allow and auth apply to them as usual."},
	{Path: FieldRetryAfter, Type: api.TypeDuration, Computed: "5m",
		Doc: "The time that the header Retry-After asks visitors to wait; 1s to 24h."},
}

var maintenanceGroup = api.Group{Path: groupMaintenance,
	Doc: "The site's own switch for maintenance. `peer maintenance` writes it. That of a project is a MaintenanceMode."}

const inMaintenance = "InMaintenance"

var maintenanceDoc = finding.Doc{
	Code:  inMaintenance,
	Means: "A person has switched the site or its project to maintenance. Its missing pods and services are only notices then.",
}

// OwnMaintenance returns the maintenance of a site's own switch, or nil if that is off.
func OwnMaintenance(f api.Fields) *routing.Maintenance {
	if !f.Bool(FieldMaintenance) {
		return nil
	}
	return &routing.Maintenance{Admit: Ranges(f, FieldAdmit), RetryAfter: cmp.Or(f.Duration(FieldRetryAfter), DefaultRetryAfter)}
}

// MaintenanceOf returns the maintenance of a site: its own, or else its project's. It returns nil for a site that is open.
func MaintenanceOf(v lifecycle.View, o *lifecycle.Object) *routing.Maintenance {
	return cmp.Or(OwnMaintenance(o.Fields), maintenancemode.Of(v, o.Key.Namespace).For(o.Key.Name, IsInternal(o.Fields)))
}

func maintenanceRules(f api.Fields, add api.Report) {
	rangeRules(f, FieldAdmit, add)
	add.DurationRange(f, FieldRetryAfter, time.Second, 24*time.Hour)
}

// phase implements [lifecycle.Explainer.Phase].
func phase(of lifecycle.Subject) string {
	if of.Object.Derived.Has(derivedMaintenance) {
		return PhaseMaintenance
	}
	return ""
}

// duringMaintenance returns the findings about a site's backends as they are, or else as notices after one about the maintenance.
func duringMaintenance(v lifecycle.View, o *lifecycle.Object, list []finding.Finding) []finding.Finding {
	if MaintenanceOf(v, o) == nil {
		return list
	}

	switched, admitted := o.Key.String(), o.Fields.Strings(FieldAdmit)
	if !o.Fields.Bool(FieldMaintenance) {
		switched = "project/" + o.Key.Namespace
		admitted = api.Fields(maintenancemode.Of(v, o.Key.Namespace)).Strings(maintenancemode.FieldAdmit)
	}

	f := finding.Finding{
		Code:     inMaintenance,
		Sentence: fmt.Sprintf("%s is in maintenance, so visitors get 503", o.Key),
		Remedy:   finding.Run("End it with %s.", fmt.Sprintf("peer maintenance %s off", switched)),
	}
	if len(admitted) > 0 {
		f.Sentence += "; it admits " + finding.List(admitted)
	}

	list = append([]finding.Finding{f}, list...)
	for i := range list {
		list[i].Severity, list[i].Intended = finding.Notice, true
	}
	return list
}
