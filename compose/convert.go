package compose

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
)

// conversion converts one Compose service to fields of a pod's spec, relative to "spec". Each part that it
// converts is removed from service, so that the rest is what was left out.
type conversion struct {
	project *types.Project
	name    string
	service types.ServiceConfig
	fields  api.Fields
	ports   map[string]uint16 // by the port's name
	left    []Omission
}

const container = "containers.app."

func (c *conversion) omit(field, format string, args ...any) {
	c.left = append(c.left, Omission{c.name, field, fmt.Sprintf(format, args...)})
}

func (c *conversion) set(path, value string) { c.fields[path] = value }

func (c *conversion) convert(namespace string) ([]Object, error) {
	key := keyOf(namespace, c.name, c.service)
	name := key.Name
	if err := api.CheckName(name); err != nil {
		return nil, err
	}
	if c.service.Image == "" {
		return nil, errors.New("it has no image; build one, set `image:` to its name, and load it with `peer image load`")
	}
	c.program()
	c.environment()
	c.listening()
	c.resources()
	c.health()
	c.lifecycle()
	c.volumes()
	c.names()
	c.dependencies(namespace)
	replicas := c.service.GetScale()
	c.known()
	c.rest()
	c.set("labels.app", api.Str(name))

	if replicas != 1 {
		c.set("replicas", api.Int(replicas))
	}
	fields := api.Fields{}
	for path, value := range c.fields {
		fields["spec."+path] = value
	}
	made := []Object{{key, fields}}
	if replicas == 1 { // otherwise the name of the Deployment leads to its pods
		made = append(made, c.serviceObject(namespace, name)...)
	}
	for _, o := range made {
		if _, problems := kinds.Catalog().Normalize(o.Key.Kind, o.Fields); len(problems) > 0 {
			return nil, fmt.Errorf("its specification is invalid here: %s: %s", problems[0].Path, problems[0].Message)
		}
	}
	return made, nil
}

// keyOf returns the key of the object that a Compose service becomes.
func keyOf(namespace, name string, s types.ServiceConfig) api.Key {
	key := api.Key{Kind: "Pod", Namespace: namespace, Name: strings.ToLower(strings.ReplaceAll(name, "_", "-"))}
	if s.GetScale() != 1 {
		key.Kind = "Deployment"
	}
	return key
}

// dependencies makes the pod wait until the objects that it depends on are up.
func (c *conversion) dependencies(namespace string) {
	var require []string
	for _, name := range slices.Sorted(maps.Keys(c.service.DependsOn)) {
		on, field := c.service.DependsOn[name], "depends_on."+name
		other, here := c.project.Services[name]
		key := keyOf(namespace, name, other).String()
		switch {
		case !here:
			c.omit(field, "it was not converted")
		case on.Condition == types.ServiceConditionCompletedSuccessfully:
			c.omit(field, "waiting for a program to complete is not supported; apply this after `peer wait %s --for completed`", key)
		default:
			require = append(require, key)
		}
		if on.Restart && here {
			c.omit(field+".restart", "running containers are not affected when %s restarts", key)
		}
	}
	if len(require) > 0 {
		c.set("dependsOn", api.List(require...))
	}
	c.service.DependsOn = nil
}

// serviceObject returns the Service by which other pods find this one. It returns nil if the pod has no ports.
func (c *conversion) serviceObject(namespace, name string) []Object {
	if len(c.ports) == 0 {
		return nil
	}
	fields := api.Fields{"spec.select.app": api.Str(name)}
	for port, number := range c.ports {
		fields["spec.ports."+port+".port"] = api.Int(number)
	}
	return []Object{{api.Key{Kind: "Service", Namespace: namespace, Name: name}, fields}}
}

func (c *conversion) program() {
	s := &c.service
	c.set(container+"image", api.Str(s.Image))
	if s.Build != nil {
		c.omit("build", "building images is not supported; build it with another tool, and load it with `peer image load`")
	}
	if len(s.Entrypoint) > 0 {
		c.set(container+"command", api.List(s.Entrypoint...))
	}
	if len(s.Command) > 0 {
		c.set(container+"args", api.List(s.Command...))
	}
	if s.WorkingDir != "" {
		c.set(container+"workdir", api.Str(s.WorkingDir))
	}
	if s.User != "" {
		c.set(container+"user", api.Str(s.User))
	}
	s.Image, s.Build, s.Entrypoint, s.Command, s.WorkingDir, s.User = "", nil, nil, nil, "", ""
}

func (c *conversion) environment() {
	for _, name := range slices.Sorted(maps.Keys(c.service.Environment)) {
		value := c.service.Environment[name]
		if value == nil {
			c.omit("environment."+name, "it has no value in the environment; set it before importing")
			continue
		}
		c.set(api.Join("containers", "app", "env", name), api.Str(*value))
	}
	c.service.Environment, c.service.EnvFiles = nil, nil // the reader has already added the variables of the files
}

func (c *conversion) listening() {
	c.ports = map[string]uint16{}
	for i, p := range c.service.Ports {
		field := "ports." + strconv.Itoa(i)
		name := c.portName(p)
		c.listen(name, uint16(p.Target))
		if p.Published == "" {
			continue
		}
		published, err := strconv.ParseUint(p.Published, 10, 16)
		if err != nil {
			c.omit(field, "the port range %s is not supported; publish a single port", p.Published)
			continue
		}
		c.set(container+"hostPorts."+name, api.Int(uint16(published)))
		if p.HostIP != "" && p.HostIP != "0.0.0.0" && p.HostIP != "::" {
			c.omit(field, "the port is open on all addresses of the machine, not only on %s", p.HostIP)
		}
	}
	for _, e := range c.service.Expose {
		number, err := strconv.ParseUint(strings.TrimSuffix(e, "/tcp"), 10, 16)
		if err != nil {
			c.omit("expose", "%q is not a single TCP port", e)
			continue
		}
		c.listen("p"+strconv.FormatUint(number, 10), uint16(number))
	}
	c.service.Ports, c.service.Expose = nil, nil
}

func (c *conversion) portName(p types.ServicePortConfig) string {
	name := strings.ToLower(cmp.Or(p.Name, p.AppProtocol))
	if api.CheckName(name) != nil || c.ports[name] != 0 {
		return "p" + strconv.FormatUint(uint64(p.Target), 10)
	}
	return name
}

// listen adds a port, unless it already has a name.
func (c *conversion) listen(name string, port uint16) {
	for _, known := range c.ports {
		if known == port {
			return
		}
	}
	c.ports[name] = port
	c.set(container+"ports."+name, api.Int(port))
}

func (c *conversion) resources() {
	s := &c.service
	cpu, memory := float64(s.CPUS), int64(s.MemLimit)
	if d := s.Deploy; d != nil && d.Resources.Limits != nil {
		limits := d.Resources.Limits
		cpu, memory = cmp.Or(float64(limits.NanoCPUs), cpu), cmp.Or(int64(limits.MemoryBytes), memory)
		limits.NanoCPUs, limits.MemoryBytes = 0, 0
	}
	if cpu > 0 {
		c.set(container+"resources.cpu", api.CPU(int64(math.Round(cpu*1000))))
	}
	if memory > 0 {
		c.set(container+"resources.memory", api.Bytes(memory))
	}
	s.CPUS, s.MemLimit = 0, 0
}

func (c *conversion) health() {
	h := c.service.HealthCheck
	c.service.HealthCheck = nil
	if h == nil || h.Disable || len(h.Test) < 2 || h.Test[0] == "NONE" {
		return
	}
	at := container + "probes.readiness."
	command := h.Test[1:]
	if h.Test[0] == "CMD-SHELL" {
		command = []string{"/bin/sh", "-c", h.Test[1]}
	}
	c.set(at+"exec", api.List(command...))
	if h.Interval != nil {
		c.set(at+"period", api.Duration(time.Duration(*h.Interval)))
	}
	if h.Timeout != nil {
		c.set(at+"timeout", api.Duration(time.Duration(*h.Timeout)))
	}
	if h.Retries != nil {
		c.set(at+"failures", api.Int(int64(*h.Retries)))
	}
}

var restarts = map[string]string{
	types.RestartPolicyNo: "never", types.RestartPolicyAlways: "always",
	types.RestartPolicyUnlessStopped: "always", types.RestartPolicyOnFailure: "on-failure",
}

func (c *conversion) lifecycle() {
	s := &c.service
	policy, _, _ := strings.Cut(s.Restart, ":") // the number in on-failure:3 has no counterpart
	if r := restarts[policy]; r != "" {
		c.set("restart", api.Str(r))
	}
	if s.StopSignal != "" {
		c.set("stop.signal", api.Str(s.StopSignal))
	}
	if s.StopGracePeriod != nil {
		c.set("stop.grace", api.Duration(time.Duration(*s.StopGracePeriod)))
	}
	if s.Runtime != "" {
		c.set("runtime", api.Str(s.Runtime))
	}
	s.Restart, s.StopSignal, s.StopGracePeriod, s.Runtime = "", "", nil, ""
}

func (c *conversion) volumes() {
	for i, v := range c.service.Volumes {
		field := "volumes." + strconv.Itoa(i)
		if v.Type != types.VolumeTypeVolume {
			c.omit(field, "mounts of type %s (at %s) depend on one machine; put the files into a Config or the image, or use a volume", v.Type, v.Target)
			continue
		}
		name := strings.ToLower(strings.NewReplacer("_", "-", ".", "-").Replace(cmp.Or(v.Source, "data"+strconv.Itoa(i))))
		if err := api.CheckName(name); err != nil {
			c.omit(field, "%v", err)
			continue
		}
		c.set("volumes."+name+".type", api.Str("directory"))
		c.set(container+"mounts."+name+".path", api.Str(v.Target))
		if v.ReadOnly {
			c.set(container+"mounts."+name+".readonly", api.Bool(true))
		}
		if c.sharesVolume(v.Source) {
			c.omit(field, "each pod gets its own volume %s; in Compose, the services share it", v.Source)
		}
	}
	c.service.Volumes = nil
}

// sharesVolume reports whether another Compose service mounts the volume, too.
func (c *conversion) sharesVolume(source string) bool {
	for name, other := range c.project.Services {
		for _, v := range other.Volumes {
			if name != c.name && source != "" && v.Type == types.VolumeTypeVolume && v.Source == source {
				return true
			}
		}
	}
	return false
}

// names converts the labels, and omits those that aren't valid here.
func (c *conversion) names() {
	for key, value := range c.service.Labels {
		path := api.Join("spec", "labels", key)
		probe := api.Fields{path: api.Str(value), "spec.containers.app.image": api.Str("x")}
		if _, problems := kinds.Catalog().Normalize("Pod", probe); len(problems) > 0 || key == "app" {
			c.omit("labels", "%s is not a valid label of a pod", key)
			continue
		}
		c.set(api.Join("labels", key), api.Str(value))
	}
	c.service.Labels = nil
}

// known removes settings that need no conversion, because they always apply here.
func (c *conversion) known() {
	s := &c.service
	if n, only := s.Networks["default"]; !(only && n == nil && len(s.Networks) == 1) && len(s.Networks) > 0 {
		c.omit("networks", "all pods can connect to each other; restrict that with an Allow")
	}
	s.Networks = nil
	s.ContainerName, s.Hostname, s.Scale, s.Init = "", "", nil, nil
	s.Profiles, s.PullPolicy, s.StdinOpen, s.Tty, s.Develop = nil, "", false, false, nil
	if d := s.Deploy; d != nil {
		if d.Replicas = nil; d.Mode == "replicated" {
			d.Mode = ""
		}
		if d.Resources.Limits != nil && isEmpty(d.Resources.Limits) {
			d.Resources.Limits = nil
		}
		if isEmpty(d) {
			s.Deploy = nil
		}
	}
}

// rest lists the settings that were not converted.
func (c *conversion) rest() {
	for _, field := range slices.Sorted(maps.Keys(filled(c.service))) {
		if field == "secrets" || field == "configs" {
			c.omit(field, "create them yourself and mount them; see `peer explain %s`", strings.TrimSuffix(field, "s"))
			continue
		}
		c.omit(field, "it has no counterpart")
	}
	slices.SortFunc(c.left, func(a, b Omission) int {
		return cmp.Or(cmp.Compare(a.Field, b.Field), cmp.Compare(a.Why, b.Why))
	})
}

// filled returns the fields that aren't blank, by their names in a Compose file.
func filled(v any) map[string]any {
	raw, err := json.Marshal(v)
	fields := map[string]any{}
	if err != nil || json.Unmarshal(raw, &fields) != nil {
		return nil
	}
	maps.DeleteFunc(fields, func(_ string, value any) bool { return blank(value) })
	return fields
}

// blank reports whether a value is null or contains only blank values.
func blank(value any) bool {
	switch v := value.(type) {
	case nil:
		return true
	case map[string]any:
		for _, inner := range v {
			if !blank(inner) {
				return false
			}
		}
		return true
	case []any:
		return len(v) == 0
	}
	return false
}

func isEmpty(v any) bool { return len(filled(v)) == 0 }
