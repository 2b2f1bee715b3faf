package compose

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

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
	// machines has the status of each machine by name, if a service names a platform.
	machines map[string]api.Fields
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

// convert turns the loaded project into objects. Each stage needs the results of those before it.
func (p *conversion) convert(without []string) error {
	// Which services run, and what must each know of the others?
	if err := p.selectServices(without); err != nil {
		return err
	}

	// What does each service become, by itself? (service.go)
	p.convertServices()

	// Which sites do the routes of all services make? (sites.go)
	p.joinSites()

	// Which services share a pod, and what holds for a whole pod? (networkmode.go, overlap.go, adopt.go)
	p.joinPods()

	// Which values does the project's secret get? The specs are complete, so all their references are known. (memory.go, seal.go)
	p.storeVariables()

	// Would a peer take the objects?
	p.checkObjects()
	return cmp.Or(p.vars.failed, p.vars.stored.failed, errors.Join(p.errs...))
}

// selectServices leaves out some services. Those still count for the others, which are converted the same with and without them.
func (p *conversion) selectServices(without []string) error {
	for _, name := range without {
		if _, ok := p.source.AllServices()[name]; !ok {
			return fmt.Errorf("there is no service %q%s", name, api.DidYouMean(name, p.source.ServiceNames()))
		}
	}

	p.Namespace = Namespace(p.source.Name)
	p.Seen = map[api.Key]string{config.Key(p.Namespace, inventory): p.vars.stored.seen}
	p.awaiting = awaitingIn(p.source.AllServices())
	p.revealLabels()
	p.proxies = readProxies(p)

	p.source = p.source.WithServicesDisabled(without...)
	p.vars.collect(p.source, p.scalars)
	p.separated = isSeparated(p.source)
	refuseMissingSecrets(p)
	return nil
}

func (p *conversion) convertServices() {
	copied := p.source.WithServicesDisabled()
	for _, name := range copied.ServiceNames() {
		s := service{conversion: p, in: copied.Services[name], place: place{p, "services." + name}}
		s.convert()
	}

	p.omitTopExtensions()
	for name := range p.source.Jobs {
		place{p, "jobs"}.omit(name, "write it as a Job; see `peer explain job`")
	}
}

// joinSites completes the sites, and then finds their guards and faults.
func (p *conversion) joinSites() {
	finishSites(p)

	refuseDisplacedGuards(p)
	p.guards = findHostGuards(p)
	p.httpsRoutes = findHTTPSRoutes(p)
	p.unknownProxy = findUnknownProxy(p)
	omitProxyAliases(p)
	noteSecretHeaders(p)
}

// joinPods moves the init containers and the guests into their pods, and then converts the settings of whole pods.
func (p *conversion) joinPods() {
	p.joinInitContainers()
	p.joinGuests()

	p.overlapOnVolumes()
	p.describeServices()
	p.tieAdopted()
}

// storeVariables stores the given values, and then generates those to which the specs still refer.
func (p *conversion) storeVariables() {
	p.findShownCredentials()
	p.storeVariants()
	p.labelPreStartCredentials()
	p.remember()

	p.settleReferences()
	p.noteChangedEnvironments()

	p.generateMissing()
	p.keepGenerated()
}

// checkObjects normalizes the objects, and refuses those that break the rules of their kinds.
func (p *conversion) checkObjects() {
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
