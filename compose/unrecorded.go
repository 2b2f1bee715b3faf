package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// An optional env_file is unrecorded if it is absent, and no apply has stored its text or found that it is not needed. That is so
// after 0.4.0, whose applies may have read it.

// keepUnrecorded leaves the services the deployed variables that may have come from an unrecorded file.
func (p *conversion) keepUnrecorded() error {
	var needed []string
	for _, service := range slices.Sorted(maps.Keys(p.vars.missingFiles)) {
		for _, path := range p.vars.missingFiles[service] {
			key := fileKey(p.envName(path))
			if _, isRecorded := p.vars.stored.plain[key]; isRecorded {
				continue
			}

			kept, err := p.keepUnexplained(p.source.Services[service], p.shown(path))
			if err != nil {
				return err
			}
			if len(kept) == 0 {
				p.vars.unneeded = append(p.vars.unneeded, key)
				continue
			}
			for _, other := range p.vars.missingFiles[service] { // any of them may have had the variables
				needed = append(needed, fileKey(p.envName(other)))
			}
			p.note("%s is absent and was never stored, so %s keeps %s; apply once with that file, or with an empty one",
				p.shown(path), service, strings.Join(kept, ", "))
		}
	}

	p.vars.unneeded = slices.DeleteFunc(p.vars.unneeded, func(key string) bool { return slices.Contains(needed, key) })
	return nil
}

// keepUnexplained adds the deployed variables that a service lacks, and returns their names. It fails if one of another env_file
// differs, since the absent file may have overridden it.
func (p *conversion) keepUnexplained(s types.ServiceConfig, absent string) (kept []string, err error) {
	deployed := p.deployed[s.Name].Map(p.environmentPath(s))
	for _, name := range slices.Sorted(maps.Keys(deployed)) {
		given, isNamed := s.Environment[name]
		isOfFile := p.vars.origins[entry{s.Name, name}].File != ""
		switch {
		case !isNamed:
			s.Environment[name] = new(deployed[name])
			kept = append(kept, name)
		case isOfFile && p.vars.reveal(value(given)) != p.vars.reveal(deployed[name]):
			const problem = "%s of %s would change, but %s is absent and was never stored; apply once with that file, or with an empty one"
			return nil, fmt.Errorf(problem, name, s.Name, absent)
		}
	}
	return kept, nil
}
