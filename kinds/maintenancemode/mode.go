package maintenancemode

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
)

// KindName is the name of the kind.
const KindName = "MaintenanceMode"

// The fields of the spec.
const (
	FieldAdmit      = "spec.admit"
	FieldRetryAfter = "spec.retryAfter"
	FieldExcept     = "spec.except"
)

// Since is the feature level that all machines need for the kind.
const Since = level.Privacy

// Kind returns the kind MaintenanceMode. It has no steps.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:   table,
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "The project is in maintenance."}},
	}
}

// Key returns the key of the object that `peer maintenance` writes for a project.
func Key(namespace string) api.Key {
	return api.Key{Kind: KindName, Namespace: namespace, Name: "project"}
}

// Is reports whether a key is that of a maintenance mode.
func Is(key api.Key) bool { return key.Kind == KindName }

var table = api.Table{
	Name: KindName, Plural: "maintenancemodes", Namespaced: true, Level: 4, Rules: rules,
	Columns: []string{FieldAdmit, FieldExcept},
	Doc: "A MaintenanceMode closes the sites of its project to visitors, also those that come later. Internal sites keep serving, and " +
		"a site whose own switch is on follows that. `peer maintenance` writes and deletes it. It is no part of the project's " +
		"revisions or forks. If a project has several, the first by name applies.",
	Fields: []api.Field{
		// A required field makes a cluster with older peers refuse every object of the kind.
		{Path: FieldRetryAfter, Type: api.TypeDuration, Required: true, Since: Since,
			Doc: "The time that the header Retry-After asks visitors to wait; 1s to 24h."},
		{Path: FieldAdmit, Type: api.TypeStrings, Since: Since,
			Doc: "The addresses or ranges of the visitors that still reach the pods. A site's allow and auth apply to them as usual."},
		{Path: FieldExcept, Type: api.TypeStrings, Since: Since,
			Doc: "The names of the sites that stay open."},

		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
			Doc: "The maintenance mode's target."},
	},
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the maintenance mode should reach."},
	},
}

func rules(_ *api.Catalog, f api.Fields, add api.Report) {
	add.DurationRange(f, FieldRetryAfter, time.Second, 24*time.Hour)
	for _, text := range f.Strings(FieldAdmit) {
		if _, err := routing.ParseRange(text); err != nil {
			add(FieldAdmit, "%v", err)
		}
	}
	for _, name := range f.Strings(FieldExcept) {
		if err := api.CheckName(name); err != nil {
			add(FieldExcept, "%q is not the name of a site: %v", name, err)
		}
	}
}

var byProject = lifecycle.Index{Name: "projects in maintenance", Terms: func(o *lifecycle.Object) []string {
	if o.Deleted {
		return nil
	}
	return []string{o.Key.Namespace}
}}

// Mode is the spec of a maintenance mode. It is nil for a project that has none.
type Mode api.Fields

// Of returns the maintenance mode of a project.
func Of(v lifecycle.View, namespace string) Mode {
	found := byProject.Find(v, KindName, namespace)
	if len(found) == 0 {
		return nil
	}
	return Mode(found[0].Fields)
}

// For returns the maintenance of the project's site with a name, or nil if the mode leaves it open.
func (m Mode) For(site string, isInternal bool) *routing.Maintenance {
	f := api.Fields(m)
	if m == nil || isInternal || slices.Contains(f.Strings(FieldExcept), site) {
		return nil
	}
	return &routing.Maintenance{Admit: routing.ParseRanges(f.Strings(FieldAdmit)), RetryAfter: f.Duration(FieldRetryAfter)}
}
