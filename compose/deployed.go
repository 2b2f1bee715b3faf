package compose

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/kinds/secret"
)

// followDeployed reads the services' workloads, and leaves them the values that can't be built again.
func (p *conversion) followDeployed(ctx context.Context, c Cluster) error {
	p.deployed = map[string]api.Fields{}
	if !p.vars.stored.isDeployed && len(p.vars.stored.names) == 0 {
		return nil
	}

	for service, s := range p.source.AllServices() {
		if err := p.readDeployed(ctx, c, s); err != nil {
			return fmt.Errorf("read the deployed variables: %w", err)
		}
		_, isSelected := p.source.Services[service]

		for name, given := range s.Environment {
			at, old := entry{service, name}, p.deployedValue(s, name)
			stays, err := p.staysWhole(at, value(given), old, isSelected)
			if err != nil {
				return err
			}
			if stays {
				s.Environment[name] = &old
			}
		}
	}
	return p.vars.stored.failed
}

func (p *conversion) readDeployed(ctx context.Context, c Cluster, s types.ServiceConfig) error {
	for _, kind := range []string{"Deployment", "Job"} {
		old, err := get(ctx, c, api.Key{Kind: kind, Namespace: Namespace(p.source.Name), Name: nameOf(p.hostOf(s).Name)})
		if old != nil || err != nil {
			p.deployed[s.Name] = old.GetFields()
			return err
		}
	}
	return nil
}

// deployedValue returns a variable of a service's container in the cluster. For a service that is not deployed, it returns a reference
// to the value that was stored under its name.
func (p *conversion) deployedValue(s types.ServiceConfig, name string) string {
	whole := entry{s.Name, name}.whole()
	if p.deployed[s.Name] == nil && slices.Contains(p.vars.stored.names, whole) {
		return referenceTo(whole)
	}
	return p.deployed[s.Name].String(api.Child(p.environmentPath(s), name))
}

// containerPath returns the path of a service's container in its workload, and environmentPath that of its variables.
func (p *conversion) containerPath(s types.ServiceConfig) string {
	if p.hostOf(s).Name != s.Name {
		return api.Child("spec.containers", guestContainer(s.Name))
	}
	return strings.TrimSuffix(app, ".")
}

func (p *conversion) environmentPath(s types.ServiceConfig) string {
	return p.containerPath(s) + ".env"
}

// staysWhole reports whether a value has to stay as it is deployed: the secret has it only as a whole, and a part is not set.
// It fails if the rest has changed.
func (p *conversion) staysWhole(at entry, text, deployed string, isSelected bool) (bool, error) {
	v, o := &p.vars, p.vars.origins[at]
	unknown := v.unknown(o.Uses)
	isWhole := slices.ContainsFunc(referredTo(deployed), func(name string) bool {
		return secret.NamesCredential(name) && strings.Contains(name, ".")
	})
	for _, name := range o.Uses {
		v.inWholes[name] = v.inWholes[name] || isWhole
	}
	if len(unknown) == 0 || !isWhole || v.reveal(text) == v.reveal(deployed) {
		return false, nil
	}

	path, lacks := "services."+at.service+".environment."+at.name, v.unknown(o.Lacks)
	if !fits(v.reveal(o.Pattern), v.reveal(deployed)) {
		if len(lacks) == 0 {
			return false, nil
		}
		if isSelected {
			return false, halfChanged(path, lacks[0])
		}
	}

	for _, name := range unknown {
		delete(v.absent, name) // or it would be stored as empty
	}
	if isSelected {
		p.note("%s stays as it was deployed, since %s is not set; set it once, or empty it with %[2]s= in .env",
			path, slices.Concat(lacks, unknown)[0])
	}
	delete(v.origins, at)
	return true, nil
}

func halfChanged(whole, part string) error {
	return fmt.Errorf("%s has changed, but its part %s is neither set nor stored; set it once, or empty it with %[2]s= in .env", whole, part)
}

// unknown returns those of some variables that are not set, and whose last value is not known either.
func (v *variables) unknown(names []string) (unknown []string) {
	for _, name := range names {
		_, isSet := v.used[name]
		_, isStored := v.stored.value(name)
		isGenerated := v.given[name] == referenceTo(name)
		if (!isSet && !isStored && !isGenerated) || (v.kept[name] && v.stored.isAmbiguous(name)) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// pattern returns a text with the values of its variables, and a hole for each unknown one.
func (v *variables) pattern(text string, values map[string]string) string {
	pattern, _ := substitute(text, func(name string) (string, bool) { // it has worked with the values
		if len(v.unknown([]string{name})) > 0 {
			return envfile.Hole, true
		}
		value, set := values[name]
		return value, set
	})
	return pattern
}

// fits reports whether a pattern becomes a text if its holes are filled.
func fits(pattern, text string) bool {
	matches, _ := regexp.MatchString(`(?s)^`+strings.ReplaceAll(regexp.QuoteMeta(pattern), envfile.Hole, ".*")+`$`, text)
	return matches
}

// settleReferences leaves a container the deployed texts that give the same values. Another way to write one would restart it.
func (p *conversion) settleReferences() {
	for service, s := range p.source.Services {
		fields := p.Objects[p.workload(s)]
		for name, written := range fields.Sub(p.containerPath(s)) {
			path := p.containerPath(s) + "." + name
			old := p.deployed[service][path]
			if old != "" && old != written && reference.MatchString(old+written) && p.afterApply(old) == p.afterApply(written) {
				fields[path] = old
			}
		}
	}
}

// afterApply replaces the references in a field with the values that they have once the project is applied.
func (p *conversion) afterApply(field string) string {
	return reference.ReplaceAllStringFunc(field, func(ref string) string {
		quoted, changes := p.newValues()[api.Child(secret.Values, referredTo(ref)[0])]
		if !changes {
			quoted = api.Str(p.vars.reveal(ref))
		}
		return quoted[1 : len(quoted)-1]
	})
}

// referredTo returns the names of the stored values that a text refers to.
func referredTo(text string) (names []string) {
	for _, m := range reference.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}
