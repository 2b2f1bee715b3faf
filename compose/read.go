package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/kinds/config"
)

// Options configures [Read].
type Options struct {
	// Files lists the Compose files. Later files override earlier ones. Required.
	Files []string
	// Name replaces the project's name.
	Name string
	// Profiles selects services beside those that have no profile. Without lists services to leave out.
	Profiles, Without []string
	// Environment holds the values for ${NAME} in the files, as "NAME=value". EnvFiles add those that are missing; by
	// default, the .env beside the first file.
	Environment, EnvFiles []string
	// Beside holds the specs that are applied together with the files. Labels may give way to a Site among them. Their
	// containers get the digests of the project's builds, in place.
	Beside []api.Spec
	// Cluster has the stored variables, and tells where the data of mounted paths is. It is optional, but without it a
	// changed variable or file makes no new revision of a workload, and so reruns no job.
	Cluster Store
	// Ask returns the value of a variable that has none, and no stored one. If it is nil, the variable is empty.
	Ask func(name string) (string, error)
	// Build builds an image and gives it to the cluster. It returns the reference for specs. If it is nil, images have to exist.
	Build func(context.Context, Build) (string, error)
	// Adoption returns the parts of a project that came from Docker, or nil. It gets the project's name in Docker, and its
	// namespace. Optional.
	Adoption func(ctx context.Context, name, namespace string) (*Adoption, error)

	// run names a service that is selected with its dependencies, whatever their profiles. See [ReadRun].
	run string
}

// Project is the meaning of Compose files.
type Project struct {
	Namespace string
	Objects   map[api.Key]api.Fields
	// Omitted lists the settings that have no effect, each with its place and the reason. Notes lists other things that
	// a person should know. Both are sorted.
	Omitted, Notes []string
	// Seen has the states of the objects that the specs build on, for the field seen of their edits: of the inventory, and of the
	// workloads that keep their images. A state is empty without a cluster.
	Seen map[api.Key]string
	// Services describes the selected services, by name.
	Services map[string]Service

	adoption Adoption
	unbuilt  []string // images with a build that did not run
	memory   memory   // of the variables, for the inventory
	input    input
	// dormant lists the objects of services that are in the files but not selected, and spared those of Options.Without.
	dormant, spared []api.Key
	// labelled maps sites to the selected services whose labels name their hosts, whether they are served or not.
	labelled map[api.Key][]string
	// guards lists the paths for which their labels may refuse visitors.
	guards []hostGuard
	// shownCredentials lists the fields that would show a credential from outside the files.
	shownCredentials []shownCredential
	// httpsRoutes lists the routes that need a certificate.
	httpsRoutes []httpsRoute
	// served lists the hosts that have a site from labels.
	served   []servedHost
	cutHosts []cutHost
	beside   []api.Spec // see [Options.Beside]
	// writable maps the configs and secrets whose files are copied into a volume to their paths in the project.
	writable map[api.Key]string
	// unread maps the names of the volumes that stand for directories of pasted text to their paths in the project.
	unread map[string]string
	// superseded maps the workloads that guests would have alone to the deployments that run them now.
	superseded map[api.Key]api.Key
	// proxyProject is the value of proxyVariable, "" for noProxy, or nil if it is empty or not set.
	proxyProject *string
	// unknownProxy describes labels that may be meant for the proxy of another project, or is "".
	unknownProxy string
	// hasOnLoss has the workloads whose services choose their own onLoss.
	hasOnLoss map[api.Key]bool
	workers   map[api.Key]worker
}

// Is reports whether a file, in YAML or JSON, is a Compose file: it has a section of Compose, and no kind. Only the documents
// before a fault count. The reader of specs reports the fault of any other file.
func Is(content []byte) (found bool) {
	text, err := textfile.Decode("", content)
	if err != nil {
		return false
	}

	for root, err := range textfile.Documents(text[:min(len(text), maxFile)]) { // Read refuses a longer one
		if err != nil || root.Kind != yaml.MappingNode {
			continue
		}
		for entry := range slices.Chunk(root.Content, 2) {
			switch entry[0].Value {
			case "kind":
				return false
			case "services", "include", "volumes", "networks":
				found = true
			}
		}
	}
	return found
}

// Read reads the files, and those that they mount.
func Read(ctx context.Context, o Options) (*Project, error) {
	return readFrom(ctx, computer.Local(), o)
}

func readFrom(ctx context.Context, from computer.Access, o Options) (*Project, error) {
	p := newConversion(from)
	p.building, p.hasCluster, p.beside = o.Build != nil, o.Cluster != nil, o.Beside
	p.vars.ask = o.Ask
	err := p.load(ctx, o)
	if err == nil {
		err = p.loadShared(ctx, o)
	}
	if err == nil {
		o.Without = withPreStarts(p.source, o.Without)
		c := o.Cluster
		if err := cmp.Or(p.adopt(ctx, o), p.followDeployed(ctx, c), p.keepUnrecorded(), p.findRoots(ctx, c), p.findMachines(ctx, c)); err != nil {
			return nil, err // it is no fault of the files
		}
		err = p.convert(o.Without)
	}
	if _, ok := errors.AsType[*locatedError](err); ok {
		return nil, fmt.Errorf("%w%s", err, p.vars.empty())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w%s", strings.Join(o.Files, ", "), err, p.vars.empty())
	}
	p.input = p.describeInput(o.Files)
	p.dormant, p.spared = p.objectsOf(p.source.DisabledServiceNames()), p.objectsOf(o.Without)
	if o.Cluster != nil {
		if err := p.keepTogether(ctx, o.Cluster); err != nil {
			return nil, fmt.Errorf("find a machine for the services that share a path: %w", err)
		}
	}
	p.workers = findWorkers(p)
	p.Omitted, p.Notes = unique(p.Omitted), unique(p.Notes)
	return p.Project, p.buildAll(ctx, o.Build)
}

// Keys returns the keys of the objects, sorted.
func (p *Project) Keys() []api.Key { return slices.SortedFunc(maps.Keys(p.Objects), api.Key.Compare) }

func (p *Project) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func unique(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// Namespace returns the namespace of the project with a name.
func Namespace(project string) string { return nameOf(project) }

var notInName = lazy.Regexp(`[^a-z0-9]`)

// nameOf returns a valid name that resembles the text. Volumes are found by it, so it must not change.
func nameOf(text string) string {
	name := strings.Trim(notInName().ReplaceAllString(strings.ToLower(text), "-"), "-")
	if name == "" || len(name) > 63 {
		name = name[:min(len(name), 55)] + config.Version(text)[:8]
	}
	return name
}
