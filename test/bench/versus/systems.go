package versus

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"

	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// system is an orchestrator on one machine. stop also cleans up after a start that failed.
type system interface {
	start(ctx context.Context, archive string) error
	// put creates or changes a service. It does not wait for the replicas.
	put(ctx context.Context, s service) error
	// list runs the usual command that lists the containers.
	list(ctx context.Context) error
	stop(ctx context.Context) error
}

// reachable is a system whose services and API the benchmark can reach.
type reachable interface {
	// expose returns the address that leads to the ready replicas of a service.
	expose(ctx context.Context, name string) (endpoint, error)
	configs() configAPI
}

// labName is the name of the labs, and of the network namespace of the other systems.
const labName = "versus"

// starling is a lab.
type starling struct {
	program string
	nodes   int
}

func (s starling) first() command { return command{s.program, "--lab", labName + "/1"} }

func (s starling) up(ctx context.Context) error {
	return command{s.program}.run(ctx, "lab", "up", "--name", labName, "--nodes", strconv.Itoa(s.nodes))
}

func (s starling) load(ctx context.Context, archive string) error {
	return s.first().run(ctx, "image", "load", "-f", archive)
}

func (s starling) start(ctx context.Context, archive string) error {
	if err := s.up(ctx); err != nil {
		return err
	}
	return s.load(ctx, archive)
}

func (s starling) put(ctx context.Context, app service) error {
	settings := fmt.Sprint("replicas: ", app.replicas)
	container := fmt.Sprintf("image: %q, args: %s", appImage, app.argumentList())
	if app.probed {
		settings += ", surge: 1, unavailable: 0"
		container += `, probes: {readiness: {http: ":8080/"}}`
	}
	return s.applyDeployment(ctx, app.name, settings, container)
}

// deploy applies a deployment of the workshop's image. count is a field of its spec, such as "replicas: 3".
func (s starling) deploy(ctx context.Context, name, count, argument string) error {
	return s.applyDeployment(ctx, name, count, fmt.Sprintf("image: %q, args: [%s]", image, argument))
}

func (s starling) applyDeployment(ctx context.Context, name, settings, container string) error {
	spec := fmt.Sprintf("kind: Deployment\nname: %s\nspec: {%s, containers: {app: {%s, ports: {http: 8080}}}}", name, settings, container)
	_, err := run(ctx, spec, s.first().with("apply", "-f", "-")...)
	return err
}

var serviceAddress = regexp.MustCompile(`address": *"([0-9a-f:]+)"`)

func (s starling) expose(ctx context.Context, name string) (endpoint, error) {
	object, err := run(ctx, "", s.first().with("get", "deployment/"+name, "-o", "json")...)
	if err != nil {
		return endpoint{}, err
	}
	found := serviceAddress.FindStringSubmatch(object)
	if found == nil {
		return endpoint{}, fmt.Errorf("deployment %s has no address", name)
	}
	return endpoint{machineNamespace, found[1]}, nil
}

func (s starling) configs() configAPI {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", client.LabSocket(labName, 1))
	}

	return configAPI{
		transport: &http.Transport{DialContext: dial},
		write: func(name, value string, _ bool) (method, url, body string) {
			key := fmt.Sprintf(`{"kind": "Config", "namespace": "default", "name": %q}`, name)
			edit := fmt.Sprintf(`{"kind": "EDIT_KIND_APPLY", "key": %s, "fields": {"spec.values.value": %q}}`, key, strconv.Quote(value))
			return http.MethodPost, "http://peer" + apiv1connect.StarlingApplyProcedure, `{"edits": [` + edit + `]}`
		},
	}
}

func (s starling) list(ctx context.Context) error { return s.first().run(ctx, "get", "pods") }

func (s starling) stop(ctx context.Context) error {
	return command{s.program}.run(ctx, "lab", "down", "--name", labName)
}
