package text

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// Apps prints the problems, and then a row for each app, by project, and a line for each fork. If the answer has objects, it ends
// with their number.
func (s Style) Apps(status *apiv1.StatusResponse) string {
	parts := []string{s.problems(status.GetProblems(), wholeHeadline), s.appTable(status.GetApps()), s.Forks(status.GetApps())}
	if all := status.GetObjects(); len(all) > 0 {
		parts = append(parts, summary(all))
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n")
}

func (s Style) appTable(apps []*apiv1.Summary) string {
	if len(apps) == 0 {
		return ""
	}

	keyOf := func(app *apiv1.Summary) api.Key { return client.KeyOf(app.GetObject().GetKey()) }
	apps = slices.SortedStableFunc(slices.Values(apps), func(a, b *apiv1.Summary) int {
		return cmp.Or(cmp.Compare(s.projectPrefix(keyOf(a)), s.projectPrefix(keyOf(b))), cmp.Compare(keyOf(a).Name, keyOf(b).Name))
	})
	namesakes := map[string]int{}
	for _, app := range apps {
		namesakes[s.appName(keyOf(app))]++
	}

	rows := [][]string{{"APP", "READY", "STATE", "IMAGE", "URL"}}
	for _, app := range apps {
		name := s.appName(keyOf(app))
		if namesakes[name] > 1 {
			name = keyOf(app).String()
		}
		rows = append(rows, []string{name, orNone(readyPods(app)), app.GetState(), s.some(s.images(app)), s.some(app.GetUrls())})
	}
	return s.Table(rows)
}

// appName returns the name that commands take for an app. A key without a name stands for many single pods.
func (s Style) appName(key api.Key) string { return s.projectPrefix(key) + cmp.Or(key.Name, "(pods)") }

func (s Style) projectPrefix(key api.Key) string {
	if key.Namespace == api.DefaultNamespace && !s.NamesDefault {
		return ""
	}
	return key.Namespace + "/"
}

// readyPods returns how many of the wanted pods are ready, or "" for a job.
func readyPods(app *apiv1.Summary) string {
	if kindOf(app).RunsToEnd {
		return ""
	}
	return fmt.Sprintf("%d/%d", app.GetReady(), app.GetWanted())
}

// images returns the images of an app. A terminal gets them without their digests.
func (s Style) images(app *apiv1.Summary) (list []string) {
	for _, image := range app.GetImages() {
		if s.Width > 0 {
			image, _, _ = strings.Cut(image, "@")
		}
		list = append(list, image)
	}
	return list
}

// some returns a list as a cell. A terminal gets the first value, and the number of the others.
func (s Style) some(values []string) string {
	if s.Width > 0 && len(values) > 1 {
		return fmt.Sprintf("%s +%d", values[0], len(values)-1)
	}
	return orNone(strings.Join(values, ","))
}

// appFacts prints the state, images and URLs of an app, or the URLs of another object.
func appFacts(app *apiv1.Summary) (text string) {
	if len(app.GetImages()) > 0 {
		text = "state: " + app.GetState()
		if app.GetWanted() > 0 && kindOf(app).Children != "" {
			text += fmt.Sprintf(", %d of %s ready", app.GetReady(), count(int(app.GetWanted()), "pod"))
		}
		text += "\nimage: " + strings.Join(app.GetImages(), "\n       ") + "\n"
	}
	if len(app.GetUrls()) > 0 {
		text += "URL:   " + strings.Join(app.GetUrls(), "\n       ") + "\n"
	}
	return text
}

func kindOf(app *apiv1.Summary) api.Table {
	return kinds.Catalog().Table(app.GetObject().GetKey().GetKind())
}

// podTable prints a row for each pod of a deployment or job, after an empty line.
func (s Style) podTable(app *apiv1.Summary) string {
	if len(app.GetPods()) == 0 || kindOf(app).Children == "" {
		return ""
	}

	var rows [][]string
	prefix := s.projectPrefix(client.KeyOf(app.GetObject().GetKey()))
	for _, g := range app.GetPods() {
		state := phaseOf(&apiv1.ObjectState{Object: &apiv1.Object{Verdict: g.GetVerdict(), Phase: g.GetPhase()}, Severity: g.GetSeverity()})
		revision := none
		if g.GetRevision() > 0 {
			revision = strconv.FormatInt(g.GetRevision(), 10)
		}
		for _, p := range g.GetFirst() {
			restarts := strconv.FormatInt(p.GetRestarts(), 10)
			rows = append(rows, []string{prefix + p.GetName(), state, orNone(p.GetMachine()), revision, restarts, s.age(p.GetCreatedMs())})
		}
	}
	slices.SortFunc(rows, func(a, b []string) int { return cmp.Or(len(a[0])-len(b[0]), cmp.Compare(a[0], b[0])) }) // 9 before 10
	return "\n" + s.Table(append([][]string{{"POD", "STATE", "MACHINE", "APP-REV", "RESTARTS", "AGE"}}, rows...))
}
