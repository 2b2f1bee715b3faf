package deployment

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

var updateFields = []api.Field{
	{Path: update.FieldSchedule, Type: api.TypeString,
		Doc: `When the registries are asked, in the format of cron, such as "0 4 * * *". An update that can't begin is retried for an hour. ` +
			"A time at which the cluster is off is skipped."},
	{Path: update.FieldTimeZone, Type: api.TypeString, Computed: "UTC",
		Doc: "The time zone of the schedule."},
	{Path: update.FieldMinAge, Type: api.TypeDuration, Computed: "0s",
		Doc: "How long a tag must keep a new image before an update, from when the cluster first saw it. " +
			"A tag that moves more often is never followed."},
	{Path: update.FieldMode, Type: api.TypeString, Computed: update.ModeApply,
		Enum: []string{update.ModeApply, update.ModeReport},
		Doc:  "Whether a new image is rolled out, or only reported. With report, the first check does not wait for the schedule."},
	{Path: update.FieldExcept, Type: api.TypeStrings, Since: level.Privacy,
		Doc: "The containers that keep their images, even if another one has the same tag. So does an init container with the tag " +
			"of app if app is listed, or else with a tag that only listed ones have. `peer update` can still change them."},

	{Path: update.Found + ".*", Type: api.TypeStrings,
		Doc: "The new image, and when it was first seen."},
	{Path: update.FieldTrial, Type: api.TypeInt,
		Doc: "The revision of the last update, until all pods are ready with it and have run for a minute."},
	{Path: update.FieldFailure, Type: api.TypeString,
		Doc: "Why an update has last failed."},
}

// fieldUpdated is not one of the deployment's own fields, since its change rolls out.
var fieldUpdated = api.Field{
	Path: update.Images + ".*", Type: api.TypeString,
	Doc: "The container's image with the digest of its last update. An apply keeps it, unless the container gets another image or " +
		"refresh. It also outlasts the removal of spec.update, and a deletion. Undoing a deletion writes it, too.",
}

var updateGroups = []api.Group{
	{Path: update.Settings, Doc: "Makes the containers follow their tags. A new image becomes a revision of the project, after one set " +
		"of snapshots of the volumes. The deployments of a project that follow one tag change together, at the times of all their " +
		"schedules, and with the longest minAge. Jobs with that tag get the image too, if they are scheduled or manual, or if these " +
		"deployments depend on them; those run first. An image counts as new if it differs for a processor of the machines that may " +
		"run the pods, and it must exist for all of them. Each image is tried once; a tag that moves back to an earlier one is only " +
		"reported. Updates need a majority of the voters, and take turns if they concern the same volume. They leave out images with " +
		"a digest or below localhost/, and deployments that depend on a volume of another namespace. For a privileged job, or a " +
		"volume of a privileged workload, the deployment's last editor needs the role privileged."},
	{Path: update.Images, Doc: "The images that updates have chosen, a map by container."},
	{Path: update.Images + ".*", Key: api.KeyName},
	{Path: update.State, Doc: "The progress of updates. An apply does not change it."},
	{Path: update.Found, Doc: "The tags that have moved, a map by container."},
	{Path: update.Found + ".*", Key: api.KeyName},
}

var updateCodes = []finding.Doc{
	{Code: update.CodeAvailable, Means: "A tag has a new image. spec.update only reports it, or waits for its minAge or schedule. " +
		"Or the tag has moved back to an earlier image."},
	{Code: update.CodeBlocked, Means: "An update can't begin, as when the registry or a snapshot fails. " +
		"It is a warning after half an hour, unless spec.update only reports."},
	{Code: update.CodeFailed, Means: "An update has failed, and was undone. It is a warning for a day, and ends with the next revision."},
	{Code: update.CodePaused, Means: "An update has failed, and was not undone, since its new program may have changed data. " +
		"No update that concerns the same tags or volumes begins."},
}

func checkUpdate(f api.Fields, add api.Report) {
	update.Check(f, add)
	if len(f.Keys(update.Settings)) == 0 {
		return
	}

	if !f.Has(update.FieldSchedule) {
		add(update.FieldSchedule, `is missing; write when to look for new images, as in "0 4 * * *"`)
	}
	schedule.Check(f, update.Settings, add)
	add.DurationRange(f, update.FieldMinAge, 0, 365*24*time.Hour)

	containers := fields.PodSpec(f).Containers().Keys()
	for _, name := range f.Strings(update.FieldExcept) {
		if !slices.Contains(containers, name) {
			add(update.FieldExcept, "%q is no container of the deployment; it has %s", name, finding.List(containers))
		}
	}
}

// followsNothing warns if spec.update has no effect.
func followsNothing(r lifecycle.Edited) []string {
	follows := func(container string) bool { return update.Follows(r.After, container) }
	containers := fields.PodSpec(r.After).Containers().Keys()
	if r.Key.Kind != table.Name || !r.Given.Has(update.FieldSchedule) || slices.ContainsFunc(containers, follows) {
		return nil
	}
	return []string{fmt.Sprintf("%s: spec.update has no effect, since each image has a digest, begins with localhost/ or is excepted", r.Key)}
}
