package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
)

// takeDependencies removes depends_on from the services of the loader's model, and returns it by service.
func takeDependencies(services map[string]any) (map[string]types.DependsOnConfig, error) {
	all := map[string]types.DependsOnConfig{}
	for name, service := range services {
		settings, _ := service.(map[string]any)

		var own types.DependsOnConfig
		if err := loader.Transform(settings["depends_on"], &own); err != nil {
			return nil, fmt.Errorf("services.%s.depends_on: %w", name, err)
		}
		all[name] = own
		delete(settings, "depends_on")
	}
	return all, nil
}

// restoreDependencies undoes takeDependencies, and checks those of the selected services.
func restoreDependencies(project *types.Project, all map[string]types.DependsOnConfig) error {
	for _, services := range []types.Services{project.Services, project.DisabledServices} {
		for name, s := range services {
			s.DependsOn = all[name]
			services[name] = s
		}
	}

	checked := map[string]bool{}
	for _, name := range project.ServiceNames() {
		if err := checkDependencies(project, []string{name}, checked); err != nil {
			return err
		}
	}
	return nil
}

// checkDependencies looks for missing services and cycles behind the last service of a path.
func checkDependencies(project *types.Project, path []string, checked map[string]bool) error {
	name := path[len(path)-1]
	if checked[name] {
		return nil
	}
	if first := slices.Index(path, name); first < len(path)-1 {
		return fmt.Errorf("services depend on each other in a cycle, %s; remove one of these dependencies", strings.Join(path[first:], " -> "))
	}

	dependencies := project.Services[name].DependsOn
	for _, other := range slices.Sorted(maps.Keys(dependencies)) {
		_, selected := project.Services[other]
		disabled, known := project.DisabledServices[other]

		switch {
		case selected:
			if err := checkDependencies(project, append(path, other), checked); err != nil {
				return err
			}
		case !known:
			return fmt.Errorf("services.%s depends on %s, but there is no such service", name, other)
		case dependencies[other].Required:
			return fmt.Errorf("services.%s depends on %s, which is not selected; add --profile %s", name, other, disabled.Profiles[0])
		}
	}

	checked[name] = true
	return nil
}

// awaitReady makes a pod wait until some of its dependencies are ready. The others only have to run.
func awaitReady(f api.Fields, ready []string) {
	delete(f, "spec.whenStarted")
	if rest := without(f.Strings("spec.dependsOn"), ready); len(rest) > 0 {
		f["spec.whenStarted"] = api.List(rest...)
	}
}

// awaitedReady is the inverse of awaitReady.
func awaitedReady(f api.Fields) []string {
	return without(f.Strings("spec.dependsOn"), f.Strings("spec.whenStarted"))
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}

func (s *service) dependencies() {
	var keys, ready []string
	for name, on := range s.entries("depends_on", &s.in.DependsOn) {
		condition, isRequired, restarts := take(&on.Condition), take(&on.Required), take(&on.Restart)
		other, isSelected := s.source.Services[name]
		if !isSelected {
			continue // it is optional, and its profile is off
		}
		if s.workload(other) == s.workload(s.in) {
			continue // see networkMode
		}
		if isScheduled(other) {
			s.refuse("depends_on."+name, "%s runs only at the times of its %s; remove one of the two settings", name, scheduleExtension)
		}

		keys = append(keys, s.workload(other).String())
		if condition != types.ServiceConditionStarted {
			ready = append(ready, s.workload(other).String())
		}

		if !isRequired && condition != types.ServiceConditionStarted {
			s.omit("depends_on."+name+".required", "the service waits for %s even if that fails", name)
		}
		linked := slices.ContainsFunc(s.in.Links, func(l string) bool { return strings.HasPrefix(l+":", name+":") })
		if restarts && !linked { // the loader sets it for links
			s.omit("depends_on."+name+".restart", "the service keeps running when %s restarts", name)
		}
	}
	s.set("spec.dependsOn", api.List(unique(keys)...))
	awaitReady(s.out, ready)
}
