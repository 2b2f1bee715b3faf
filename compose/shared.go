package compose

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/compose/internal/proxy"
)

// proxyVariable names the project of a proxy that several projects share, and those with its middlewares, with commas between them.
const proxyVariable = "PROXY_PROJECT"

// noProxy is the value of proxyVariable that ends the dependency on a proxy. An empty one can't, since CI exports unset variables so.
const noProxy = "none"

// loadShared loads the projects that proxyVariable names. They are only read: no object comes from them. Files that use the variable
// may have their own meaning for it, so for them a value that names no proxy counts as none.
func (p *conversion) loadShared(ctx context.Context, o Options) error {
	value := strings.TrimSpace(p.source.Environment[proxyVariable])
	switch value {
	case "":
		return nil
	case noProxy:
		p.proxyProject = new("")
		return nil
	}

	err := p.loadProxy(ctx, o, value)
	if err == nil {
		p.proxyProject = &value
		return nil
	}
	if _, used := p.vars.used[proxyVariable]; used {
		p.shared = nil
		p.note("%s is an ordinary variable here: %v", proxyVariable, err)
		return nil
	}
	return fmt.Errorf("%s: %w", proxyVariable, err)
}

// loadProxy loads the projects in a list. One of them or this project must have a proxy.
func (p *conversion) loadProxy(ctx context.Context, o Options, list string) error {
	for path := range strings.SplitSeq(list, ",") {
		path = strings.TrimSpace(path)
		if !filepath.IsAbs(path) {
			path = filepath.Join(p.dir, path)
		}
		if err := p.loadOther(ctx, o, path); err != nil {
			return err
		}
	}

	if len(findContainers(p.withShared(), isProxy)) == 0 {
		return fmt.Errorf("%s has no service that runs Traefik or caddy-docker-proxy; name the proxy's directory", list)
	}
	return nil
}

func isProxy(c proxy.Container) bool { return c.IsTraefik() || c.IsCaddy() }

// loadOther adds the project of a directory or a file to the shared ones, unless it is this one. It gets the exported variables, its own
// .env, and the env files that the options name, in this order of precedence. The variables of Compose itself are meant for this project.
func (p *conversion) loadOther(ctx context.Context, own Options, path string) error {
	info, err := p.computer.Stat(path)
	if err != nil {
		return err
	}

	o := Options{Files: []string{path}, Environment: slices.DeleteFunc(slices.Clone(own.Environment), isOfCompose)}
	if info.IsDir() {
		if o, err = o.In(path); err != nil {
			return err
		}
	}
	if resolved(p.computer, path) == resolved(p.computer, p.dir) {
		p.namesItself = true
		if len(o.Files) == 0 || len(findContainers([]*conversion{p}, isProxy)) > 0 { // else the directory's default file may have the proxy
			return nil
		}
	}
	if len(o.Files) == 0 {
		return fmt.Errorf("%s has no Compose file; name the proxy's directory, or its file", path)
	}
	file := resolved(p.computer, o.Files[0])
	if slices.ContainsFunc(own.Files, func(path string) bool { return resolved(p.computer, path) == file }) {
		p.namesItself = true
		return nil
	}

	if len(own.EnvFiles) > 0 {
		o.Environment = append(o.Environment, p.variablesFor(o)...)
	}

	other := newConversion(p.computer)
	other.vars.marksSecrets = true
	if err := other.load(ctx, o); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(o.Files, ", "), err)
	}
	if missing := other.vars.missing(); len(missing) > 0 {
		return fmt.Errorf("%s needs %s, which may restrict the routes; set it in the .env of that project, if only to an empty value",
			o.Files[0], strings.Join(missing, ", "))
	}
	other.vars.collect(other.source, other.scalars)
	other.markPassedSecrets()

	isSame := func(known *conversion) bool { return known.dir == other.dir && known.source.Name == other.source.Name }
	if !slices.ContainsFunc(p.withShared(), isSame) {
		p.shared = append(p.shared, other)
	}
	return nil
}

func isOfCompose(variable string) bool { return strings.HasPrefix(variable, "COMPOSE_") }

// variablesFor returns the variables of this project's env files that the env files of another project lack, as "NAME=value".
func (p *conversion) variablesFor(other Options) (list []string) {
	theirs, _ := p.readVariables(p.vars.outer, p.envFiles(other, filepath.Dir(other.Files[0]))) // loading reports the fault
	for name, value := range p.vars.outer {
		_, exported := p.vars.shell[name]
		if _, isTheirs := theirs.Values[name]; !exported && !isTheirs && !isOfCompose(name) {
			list = append(list, name+"="+value)
		}
	}
	return list
}

// resolved returns the absolute path of an existing file, without symbolic links.
func resolved(from computer.Access, path string) string {
	path, _ = from.Abs(path)
	path, _ = from.EvalSymlinks(path)
	return path
}

// missing returns the variables that are empty because they are not set. Secrets don't count: see refuseMissingSecrets.
func (v *variables) missing() []string {
	names := slices.Collect(maps.Keys(v.unset))
	for _, o := range v.origins {
		names = append(names, o.Lacks...)
	}
	for name, l := range v.lines {
		if _, exported := v.shell[name]; !exported {
			names = append(names, l.Lacks...)
		}
	}
	return unique(slices.DeleteFunc(names, confidential))
}

// withShared returns this project, and those that proxyVariable names.
func (p *conversion) withShared() []*conversion { return append([]*conversion{p}, p.shared...) }

// noteAssumedProxy notes that no file has the settings of a kind of proxy, unless proxyVariable says noProxy.
func (p *conversion) noteAssumedProxy(kind string) {
	if p.proxyProject == nil || *p.proxyProject != "" {
		p.note("the files lack the settings of %s, so only the labels restrict the sites; if the proxy does too, name its directory in %s",
			kind, proxyVariable)
	}
}
