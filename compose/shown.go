package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// Only the variables and commands of a container can refer to a secret. No other field shows a credential from outside the Compose
// files: a label with one is left out, and anything else is refused. A deployed value stays until it changes.

// scalar is a value as a Compose file has it, with its variables.
type scalar struct{ path, text string }

var (
	variableName = lazy.Regexp(`\$\{?(\w+)`)
	// unshownSetting matches the paths of the settings whose values no spec shows.
	unshownSetting = lazy.Regexp(`^\.(x-|configs\.|secrets\.)|` +
		`^\.services\..*?\.(environment|env_file|command|entrypoint|healthcheck|post_start|pre_stop|build)(\.|$)`)
)

func (s scalar) names(variable string) bool {
	return slices.ContainsFunc(variableName().FindAllStringSubmatch(s.text, -1), func(m []string) bool { return m[1] == variable })
}

// sets reports whether the scalar is that of a label, in a map or a list.
func (s scalar) sets(name string) bool {
	if !strings.Contains(s.path, ".labels") && !strings.Contains(s.path, ".annotations") {
		return false
	}
	key, _, _ := strings.Cut(s.text, "=")
	return strings.HasSuffix(letters(s.path), letters(name)) || strings.HasSuffix(letters(key), letters(name))
}

// letters returns what remains of a name in each of its forms.
func letters(name string) string { return notInName().ReplaceAllString(strings.ToLower(name), "") }

// outsider is a credential from outside the Compose files.
type outsider struct {
	// name describes it for a person. variable is empty if only its place tells that it is a credential.
	name, variable, value string
	// isEvident means that a field which contains the value has got it from the variable, and that it is more than a random text.
	isEvident bool
}

func (o outsider) isIn(field string) bool {
	quoted := api.Str(o.value)
	return strings.Contains(strings.ToLower(field), strings.ToLower(quoted[1:len(quoted)-1])) // hosts lose their case
}

// shownCredential is a field with an outsider.
type shownCredential struct {
	outsider
	key  api.Key
	path string
}

// revealLabels puts the stored credentials into the labels, since no label can refer to one.
func (p *conversion) revealLabels() {
	for _, s := range p.source.Services {
		all := []map[string]string{s.Labels, s.Annotations}
		if s.Deploy != nil {
			all = append(all, s.Deploy.Labels)
		}
		for _, labels := range all {
			for key, text := range labels {
				labels[key] = p.vars.reveal(text)
			}
		}
	}
}

// findShownCredentials leaves out the labels with an outsider, and records the other fields with one for refuseShownCredentials.
func (p *conversion) findShownCredentials() {
	var scalars []scalar
	for _, project := range p.withShared() {
		scalars = append(scalars, project.scalars...)
	}
	var all []outsider
	for _, project := range p.withShared() {
		for _, o := range project.outsiders(scalars) {
			if project != p {
				o.name += " of the project " + project.source.Name
			}
			all = append(all, o)
		}
	}

	deployed := map[api.Key]api.Fields{}
	for name, s := range p.source.Services {
		deployed[p.workload(s)] = p.deployed[name]
	}

	for _, key := range slices.DeleteFunc(p.Keys(), secret.Is) {
		f := p.Objects[key]
		p.omitLabels(key, deployed[key], all, scalars)

		for _, path := range f.Paths() {
			if pod.TakesReferences(path) || api.Below(path, "spec.labels") || api.Match("spec.containers.*.image", path) {
				continue
			}
			if o, found := outsiderIn(f, path, all, scalars); found {
				p.shownCredentials = append(p.shownCredentials, shownCredential{o, key, path})
			}
		}
	}
}

// outsiders returns the credentials in the project's variables.
func (p *conversion) outsiders(scalars []scalar) (list []outsider) {
	named, literal := shownVariables(p.scalars), literalTexts(scalars)
	for _, name := range slices.Sorted(maps.Keys(p.vars.secrets)) {
		value, isNamed := p.vars.secrets[name], named[name]
		if isNamed {
			value = p.vars.reveal(value)
		}
		if value == "" || reference.MatchString(value) {
			continue
		}

		certain := secretname.ByForm(value)
		if secretname.ByName(name, value) || p.vars.isUsedAsCredential(p.source, name, p.vars.secrets[name]) {
			certain = append(certain, value)
		}
		if len(certain) == 0 && !secretname.IsCredential(name, value) { // it only has a name for which a value would be generated
			continue
		}
		for _, part := range unique(append(secretname.Credentials(name, value), value)) {
			isDistinct := (isNamed || len(part) >= minRecognized) && !p.hasOtherSource(part, name, literal)
			list = append(list, outsider{name: name, variable: name, value: part, isEvident: isDistinct && slices.Contains(certain, part)})
		}
	}
	return list
}

// shownVariables returns the variables that occur in settings which a spec may show.
func shownVariables(scalars []scalar) map[string]bool {
	named := map[string]bool{}
	for _, s := range scalars {
		for _, m := range variableName().FindAllStringSubmatch(s.text, -1) {
			if !unshownSetting().MatchString(s.path) {
				named[m[1]] = true
			}
		}
	}
	return named
}

// literalTexts returns the distinct scalars outside of environments, in lower case and without their variables.
func literalTexts(scalars []scalar) (texts []string) {
	for _, s := range scalars {
		if !strings.Contains(s.path, ".environment") {
			texts = append(texts, strings.ToLower(variableName().ReplaceAllString(s.text, " ")))
		}
	}
	return unique(texts)
}

// hasOtherSource reports whether the value of a variable may also reach a spec from the files, the project's name, or another variable.
func (p *conversion) hasOtherSource(value, variable string, literal []string) bool {
	value = strings.ToLower(value)
	has := func(text string) bool { return strings.Contains(strings.ToLower(text), value) }
	for name, text := range p.vars.used {
		if has(text) && !p.vars.isCredential(p.source, name, text) && !slices.Contains(p.vars.lines[name].Uses, variable) {
			return true
		}
	}
	return has(p.source.Name) || slices.ContainsFunc(literal, func(text string) bool { return strings.Contains(text, value) })
}

// outsiderIn returns an outsider that a field shows.
func outsiderIn(f api.Fields, path string, all []outsider, scalars []scalar) (outsider, bool) {
	for _, o := range all {
		if o.isEvident && (o.isIn(f[path]) || (len(o.value) >= minRecognized && o.isIn(path))) {
			return o, true
		}
	}

	_, header, isHeader := strings.Cut(path, ".headers.request.")
	if !isHeader || !isCredentialHeader(header) {
		return outsider{}, false
	}
	value := f.String(path)
	isWritten := slices.ContainsFunc(scalars, func(s scalar) bool { return strings.Contains(strings.ReplaceAll(s.text, "$$", "$"), value) })
	isPlaceholder := strings.Contains(value, "{")
	return outsider{name: "the header " + header, value: value}, !isWritten && !isPlaceholder && secretname.IsCredential("password", value)
}

// omitLabels leaves out the labels of a workload that have an outsider, unless they are deployed.
func (p *conversion) omitLabels(key api.Key, deployed api.Fields, all []outsider, scalars []scalar) {
	f := p.Objects[key]
	for label, value := range f.Map("spec.labels") {
		path := api.Child("spec.labels", label)
		if strings.HasPrefix(label, "compose-") || deployed[path] == f[path] || !p.labelHasOutsider(label, value, all, scalars) {
			continue
		}
		delete(f, path)
		p.note("%s gets no label %s, since that has a credential, which its history would keep in clear text", key, label)
	}
}

func (p *conversion) labelHasOutsider(label, value string, all []outsider, scalars []scalar) bool {
	isCredential := reference.MatchString(value) || secretname.IsCredential(label, value)
	contained := slices.DeleteFunc(slices.Clone(all), func(o outsider) bool { return !o.isIn(api.Str(value)) })
	if !isCredential && len(contained) == 0 {
		return false
	}

	var own []scalar
	for _, s := range scalars {
		if !s.sets(label) {
			continue
		}
		if strings.HasSuffix(strings.ReplaceAll(s.text, "$$", "$"), value) { // the file has it in full
			return false
		}
		own = append(own, s)
	}

	if len(own) > 0 && secretname.ByLookAlone(label, value) && p.vars.hasOnlyPublic(own) {
		return false
	}
	return isCredential || slices.ContainsFunc(contained, func(o outsider) bool {
		return len(o.value) >= minRecognized || slices.ContainsFunc(own, func(s scalar) bool { return s.names(o.variable) })
	})
}

// refuseShownCredentials fails if an object would show a credential that its deployed spec doesn't.
func (p *Project) refuseShownCredentials(ctx context.Context, c Cluster) error {
	for _, shown := range p.shownCredentials {
		if !p.Objects[shown.key].Has(shown.path) { // it has given way
			continue
		}
		deployed, err := get(ctx, c, shown.key)
		if err != nil {
			return err
		}

		isDeployed := false
		for path, field := range deployed.GetFields() {
			isDeployed = isDeployed || shown.isIn(path) || shown.isIn(field)
		}
		if isDeployed {
			continue
		}

		place := "in " + shown.path
		if shown.isIn(shown.path) {
			place = "in a name"
		}
		return fmt.Errorf("%s would show every viewer the value of %s, %s; only a container's variables, commands and files can be "+
			"secret, so give it to the program there. If it is no credential, rename it, or write it into the Compose file itself",
			shown.key, shown.name, place)
	}
	return nil
}
