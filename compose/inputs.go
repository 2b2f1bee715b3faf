package compose

import (
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
)

// inventoryInputs records which files the sites and Allows of a project came from, as a list of [input].
const inventoryInputs = "spec.values.inputs"

// input describes the Compose files of one apply. The zero value stands for a file of specs, which no later apply reads as Compose.
type input struct {
	// Files lists them all, and Labelled those that may give labels to a service.
	Files    []string `json:"files,omitempty"`
	Labelled []string `json:"labelled,omitempty"`
	// Services lists their services, selected or not. They tell apart the files of one name in several directories.
	Services []string `json:"services,omitempty"`
	// Exemptions lists the topics that the labels of its sites have relied on. Only a stored input has any.
	Exemptions []string `json:"exemptions,omitempty"`
	// Objects lists the sites and Allows that were last converted from them, as the inventory does. Only a stored input has any.
	Objects []string `json:"objects,omitempty"`

	// Of the services that are not selected, unrouted lists those whose labels ask for no route, and unread the others. They are not stored.
	unrouted, unread []string
}

var (
	givesLabels = lazy.Regexp(`label|annotations|include|extends|` + siteExtension)
	defaultName = lazy.Regexp(`^(docker-)?compose(\.override)?\.ya?ml$`)
)

// describeInput returns the input of this apply. All default names of a file count as one.
func (p *conversion) describeInput(files []string) input {
	var in input
	for _, path := range files {
		name := defaultName().ReplaceAllString(p.envName(path), "compose${2}.yaml")
		in.Files = append(in.Files, name)
		if p.mayGiveLabels(path) {
			in.Labelled = append(in.Labelled, name)
		}
	}
	for name := range p.source.AllServices() {
		in.Services = append(in.Services, nameOf(name))
	}
	for name, s := range p.source.DisabledServices {
		hasSite := s.Extensions[siteExtension] != nil || mayRoute(p.proxies.routers[name].labels, labelsOf(s))
		if len(s.LabelFiles) == 0 && !hasSite { // those files are not read
			in.unrouted = append(in.unrouted, nameOf(name))
		} else {
			in.unread = append(in.unread, nameOf(name))
		}
	}

	in.Services = unique(in.Services)
	return in
}

// mayRoute reports whether the labels of a service may ask for a route. A rule counts although it is empty, as for lack of a variable.
// traefik has the labels with the default rules.
func mayRoute(traefik proxy.Settings, written map[string]string) bool {
	for key := range written {
		if strings.HasPrefix(strings.ToLower(key), "caddy") {
			return true
		}
	}
	for key := range traefik {
		if strings.HasPrefix(key, "traefik.") && strings.HasSuffix(key, ".rule") {
			return traefik["traefik.enable"] != "false"
		}
	}
	return false
}

func (p *conversion) mayGiveLabels(path string) bool {
	path, _ = p.computer.Abs(path) // it has been read
	f, err := p.computer.Open(path)
	if err != nil {
		return true
	}
	defer f.Close()

	text, err := io.ReadAll(io.LimitReader(f, maxFile))
	return err != nil || slices.Contains(text, 0) || givesLabels().Match(text) // UTF-16 has zeros
}

// covers reports whether an apply reads all the files of an earlier one.
func (in input) covers(earlier input) bool {
	isShared := func(service string) bool { return slices.Contains(in.Services, service) }
	return in.reads(earlier.Files) && slices.ContainsFunc(earlier.Services, isShared)
}

// coversLabels reports whether an apply reads the files from which an earlier one may have got labels.
func (in input) coversLabels(earlier input) bool {
	return len(earlier.Files) > 0 && in.reads(earlier.Labelled)
}

func (in input) reads(files []string) bool {
	return !slices.ContainsFunc(files, func(name string) bool { return !slices.Contains(in.Files, name) })
}

// inputs holds the input of each site and Allow, by its line in the inventory. An object lacks one until an apply records it.
type inputs map[string]input

// inputsOf returns the inputs in an inventory. It is empty if a person has damaged them.
func inputsOf(inventory api.Fields) inputs {
	var list []input
	if json.Unmarshal([]byte(inventory.String(inventoryInputs)), &list) != nil {
		return inputs{}
	}

	all := inputs{}
	for _, in := range list {
		for _, line := range take(&in.Objects) {
			all[line] = in
		}
	}
	return all
}

// addTo writes the inputs of some lines to an inventory.
func (all inputs) addTo(inventory api.Fields, lines []string) {
	groups := map[string]*input{}
	for _, line := range lines {
		in, isRecorded := all[line]
		if !isRecorded {
			continue
		}
		text, _ := json.Marshal(in) // this type marshals
		if groups[string(text)] == nil {
			groups[string(text)] = &in
		}
		group := groups[string(text)]
		group.Objects = append(group.Objects, line)
	}

	var list []*input
	for _, text := range slices.Sorted(maps.Keys(groups)) {
		list = append(list, groups[text])
	}
	if len(list) > 0 {
		text, _ := json.Marshal(list)
		inventory[inventoryInputs] = api.Str(string(text))
	}
}

// recordInputs gives this apply's input to its sites and Allows.
func (p *Project) recordInputs(all inputs, exemptions reliance) {
	for key := range p.Objects {
		if followsFiles(key) {
			in := p.input
			in.Exemptions = exemptions.topicsOf(lineOf(key))
			all[lineOf(key)] = in
		}
	}
	for _, spec := range p.beside {
		if followsFiles(spec.Key) && spec.Key.Namespace == p.Namespace {
			all[lineOf(spec.Key)] = input{}
		}
	}
}
