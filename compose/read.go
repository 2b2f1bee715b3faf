package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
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
		if err := cmp.Or(p.adopt(ctx, o), p.followDeployed(ctx, c), p.keepUnrecorded(), p.findRoots(ctx, c)); err != nil {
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

// conversion converts a project.
type conversion struct {
	*Project
	computer  computer.Access
	dir       string         // of the first file
	source    *types.Project // never modified by the conversion of a service
	vars      variables
	origins   map[api.Key]string // the place in the files that each object comes from
	published map[int]string     // services by port
	awaiting  map[awaiting]bool
	guests    map[string]api.Fields // by service; see hostOf
	shared    []*conversion         // the loaded projects of proxyVariable
	proxies   *proxies
	prefixes  []prefixRoute
	wildcards []wildcardGuard
	logins    []login
	loopback  []int // the ports at 127.0.0.1
	separated bool  // see isSeparated
	lines     settingLines
	scalars   []scalar // of all files; a key has no path
	errs      []error
	building  bool
	// namesItself means that proxyVariable lists this project, too.
	namesItself bool
	// hasCluster means that the deployed objects are known.
	hasCluster bool
	deployed   map[string]api.Fields // the workloads in the cluster, by service
	// hasOwnVolume has those directories around or inside of mounted ones that have a volume in the cluster.
	hasOwnVolume map[string]bool
	// roots maps the mounted directories that are parts of another's volume to that other one. All are relative.
	roots  map[string]string
	builds []Build
	// takingOver means that images and external volumes are about to come from Docker.
	takingOver bool
}

func newConversion(from computer.Access) *conversion {
	project := &Project{
		Objects: map[api.Key]api.Fields{}, writable: map[api.Key]string{}, superseded: map[api.Key]api.Key{}, labelled: map[api.Key][]string{},
		unread: map[string]string{}, hasOnLoss: map[api.Key]bool{},
	}
	return &conversion{
		Project: project, computer: from, origins: map[api.Key]string{}, published: map[int]string{}, guests: map[string]api.Fields{},
		vars: newVariables(project, from.Home()),
	}
}

// objectsOf returns the objects that services which are not selected may have from an earlier apply. Their images count as unbuilt.
func (p *conversion) objectsOf(names []string) (keys []api.Key) {
	copied := p.source.WithServicesDisabled()
	for _, name := range names {
		scratch := newConversion(p.computer)
		scratch.Namespace, scratch.source, scratch.vars, scratch.awaiting = p.Namespace, p.source, p.vars, p.awaiting
		scratch.separated, scratch.proxies, scratch.adoption = p.separated, p.proxies, p.adoption
		scratch.roots = p.roots
		s := service{conversion: scratch, in: copied.DisabledServices[name], place: place{scratch, "services." + name}}
		s.convert()
		p.unbuilt = append(p.unbuilt, scratch.unbuilt...)
		keys = append(keys, pod.Sources(p.Namespace, p.deployed[name])...)
		keys = append(append(keys, scratch.Keys()...), p.key("Job", name), p.key("Deployment", name)) // its kind may have changed
	}
	return keys
}

func (p *conversion) convert(without []string) error {
	p.Namespace = Namespace(p.source.Name)
	for _, name := range without {
		if _, ok := p.source.AllServices()[name]; !ok {
			return fmt.Errorf("there is no service %q%s", name, api.DidYouMean(name, p.source.ServiceNames()))
		}
	}
	p.Seen = map[api.Key]string{config.Key(p.Namespace, inventory): p.vars.stored.seen}
	p.awaiting = awaitingIn(p.source.AllServices()) // first, so that a service that is not selected changes none that it waits for
	p.revealLabels()
	p.proxies = readProxies(p)
	p.source = p.source.WithServicesDisabled(without...)
	p.vars.collect(p.source, p.scalars)
	p.separated = isSeparated(p.source)
	refuseMissingSecrets(p)
	copied := p.source.WithServicesDisabled()
	for _, name := range copied.ServiceNames() {
		s := service{conversion: p, in: copied.Services[name], place: place{p, "services." + name}}
		s.convert()
	}
	finishSites(p)
	refuseDisplacedGuards(p)
	p.guards = findHostGuards(p)
	p.httpsRoutes = findHTTPSRoutes(p)
	p.unknownProxy = findUnknownProxy(p)
	omitProxyAliases(p)
	noteSecretHeaders(p)
	p.joinInitContainers()
	p.joinGuests()
	p.overlapOnVolumes()
	p.describeServices()
	p.tieAdopted()
	p.findShownCredentials()
	p.storeVariants()
	p.remember()
	p.settleReferences()
	p.noteChangedEnvironments()
	p.generateMissing()
	p.keepGenerated()
	for name := range p.source.Jobs {
		place{p, "jobs"}.omit(name, "write it as a Job; see `peer explain job`")
	}
	for _, key := range p.Keys() {
		if secret.Is(key) {
			continue // the peer checks it, once the values have left the spec
		}
		fields, problems := kinds.Catalog().Normalize(key.Kind, p.Objects[key])
		for _, problem := range problems {
			p.errs = append(p.errs, fmt.Errorf("%s, as %s: %s: %s", p.origins[key], key, problem.Path, problem.Message))
		}
		p.Objects[key] = fields
	}
	return cmp.Or(p.vars.failed, p.vars.stored.failed, errors.Join(p.errs...))
}

func (p *conversion) key(kind, name string) api.Key {
	return api.Key{Kind: kind, Namespace: p.Namespace, Name: nameOf(name)}
}

// object returns the fields of an object, which it creates if necessary.
func (p *conversion) object(key api.Key, origin string) api.Fields {
	if p.Objects[key] == nil {
		p.Objects[key], p.origins[key] = api.Fields{}, origin
	} else if p.origins[key] != origin {
		p.errs = append(p.errs, fmt.Errorf("%s and %s would both become %s; rename one of them", p.origins[key], origin, key))
	}
	return p.Objects[key]
}

// place reports problems with the fields below a path in the files.
type place struct {
	of   *conversion
	path string
}

func (p place) omit(field, format string, args ...any) {
	p.of.Omitted = append(p.of.Omitted, p.path+"."+field+": "+fmt.Sprintf(format, args...))
}

func (p place) refuse(field, format string, args ...any) {
	p.of.errs = append(p.of.errs, errors.New(p.path+"."+field+": "+fmt.Sprintf(format, args...)))
}

const unreservedMemory = "a reservation needs a limit; without one, the service may be killed first when its machine runs out of memory"

// reasons explains some of the settings that are omitted.
var reasons = map[string]string{
	"mem_reservation":                      unreservedMemory,
	"deploy.resources.reservations.cpus":   "a reservation needs a limit",
	"deploy.resources.reservations.memory": unreservedMemory,

	"dns":         "the address would lead elsewhere, so the pod uses the name servers of its machine",
	"platform":    "each machine runs the image for its own processor",
	"pull_policy": "a pod keeps its image until `peer update` looks for a newer one",
}

// isolating lists the settings of a service that may isolate it, and so are never omitted.
var isolating = []string{"isolation", "network_mode", "runtime", "umask", "userns_mode"}

// withoutIsolation is the remedy for a setting that isolates, and has no counterpart.
const withoutIsolation = "remove the setting if the service may run without this protection"

// rest omits all settings that remain in v, and refuses those that isolate.
func (p place) rest(field string, v any) {
	var plain any
	raw, err := json.Marshal(v)
	if err := cmp.Or(err, json.Unmarshal(raw, &plain)); err != nil {
		p.refuse(field, "%v", err)
	}
	if inner, ok := plain.(map[string]any); ok {
		for name, value := range inner {
			p.rest(strings.TrimPrefix(field+"."+name, "."), value)
		}
	} else if slices.Contains(isolating, field) && strings.HasPrefix(p.path, "services.") {
		p.refuse(field, "%v has no counterpart here; %s", plain, withoutIsolation)
	} else if plain != nil && string(raw) != "[]" {
		p.omit(field, "%s", cmp.Or(reasons[field], "it has no counterpart"))
	}
}

// take returns a setting and removes it.
func take[T any](setting *T) (value T) {
	value, *setting = *setting, value
	return value
}

// accept removes a setting if it has one of the values, and reports whether it had.
func accept[T comparable](setting *T, values ...T) bool {
	ok := slices.Contains(values, *setting)
	if ok {
		take(setting)
	}
	return ok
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
