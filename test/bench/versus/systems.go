package versus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// system is an orchestrator on one machine. stop also cleans up after a start that failed.
type system interface {
	start(ctx context.Context, archive string) error
	// put creates or changes a service, whose replicas have an argument. It does not wait for them.
	put(ctx context.Context, name string, replicas int, argument string) error
	// list runs the usual command that lists the containers.
	list(ctx context.Context) error
	stop(ctx context.Context) error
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

func (s starling) put(ctx context.Context, name string, replicas int, argument string) error {
	return s.deploy(ctx, name, fmt.Sprint("replicas: ", replicas), argument)
}

func (s starling) deploy(ctx context.Context, name, count, argument string) error {
	spec := fmt.Sprintf("kind: Deployment\nname: %s\nspec: {%s, containers: {app: {image: %q, args: [%s], ports: {http: 8080}}}}",
		name, count, image, argument)
	_, err := run(ctx, spec, s.first().with("apply", "-f", "-")...)
	return err
}

func (s starling) list(ctx context.Context) error { return s.first().run(ctx, "get", "pods") }

func (s starling) stop(ctx context.Context) error {
	return command{s.program}.run(ctx, "lab", "down", "--name", labName)
}

// docker is a Docker daemon in a network namespace that has no way out.
type docker struct {
	dir     string
	daemons []*exec.Cmd // in the order of their start
}

// address is the only address in that namespace. It is reserved for documentation.
const address = "192.0.2.1"

var inNamespace = command{"nsenter", "--net=/run/netns/" + labName}

func (d *docker) cli() command { return command{"docker", "-H", "unix://" + d.dir + "/sock"} }

func (d *docker) start(ctx context.Context, archive string) error {
	links := "link set lo up\nlink add eth0 type veth peer name eth1\naddr add " + address + "/24 dev eth0\n" +
		"link set eth0 up\nlink set eth1 up\n"
	err := errors.Join(os.MkdirAll(d.dir, 0o700), command{"ip"}.run(ctx, "netns", "add", labName))
	if err == nil {
		_, err = run(ctx, links, "ip", "-n", labName, "-batch", "-")
	}
	if err == nil {
		err = d.spawn("dockerd", "--data-root", d.dir+"/data", "--exec-root", d.dir+"/x", "--pidfile", d.dir+"/pid", "-H", d.cli()[2])
	}
	if err == nil {
		err = until(ctx, "Docker answers", func() bool { return d.list(ctx) == nil })
	}
	if err != nil {
		return err
	}
	return d.cli().run(ctx, "load", "-i", archive)
}

func (d *docker) spawn(words ...string) error {
	line := inNamespace.with(words...)
	cmd := exec.Command(line[0], line[1:]...)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", words[0], err)
	}
	d.daemons = append(d.daemons, cmd)
	return nil
}

func (d *docker) list(ctx context.Context) error { return d.cli().run(ctx, "ps") }

func (d *docker) stop(ctx context.Context) (err error) {
	for i := len(d.daemons) - 1; i >= 0; i-- {
		_ = d.daemons[i].Process.Signal(syscall.SIGTERM) // it may have ended
		_ = d.daemons[i].Wait()                          // its exit code says nothing
	}
	d.daemons = nil // the next round starts its own

	for line := range strings.Lines(read("/proc/mounts")) {
		if at := strings.Fields(line)[1]; strings.HasPrefix(at, d.dir+"/") {
			_ = syscall.Unmount(at, syscall.MNT_DETACH) // it may have gone with its parent
		}
	}
	return errors.Join(command{"ip"}.run(ctx, "netns", "del", labName), os.RemoveAll(d.dir))
}

// swarm is Docker in swarm mode.
type swarm struct {
	docker
	services map[string]bool
}

func (s *swarm) start(ctx context.Context, archive string) error {
	s.services = map[string]bool{}
	if err := s.docker.start(ctx, archive); err != nil {
		return err
	}
	return s.cli().run(ctx, "swarm", "init", "--advertise-addr", address)
}

func (s *swarm) put(ctx context.Context, name string, replicas int, argument string) error {
	service := s.cli().with("service")
	if s.services[name] {
		return service.run(ctx, "update", "--detach", "--args", argument, name)
	}
	s.services[name] = true
	return service.run(ctx, "create", "--detach", "--no-resolve-image", "--name", name, "--replicas", strconv.Itoa(replicas), image, argument)
}

func (s *swarm) stop(ctx context.Context) error {
	_ = s.cli().run(ctx, "swarm", "leave", "--force") // the start may have failed
	return s.docker.stop(ctx)
}

// nomad is one agent that is both server and client, with Docker.
type nomad struct {
	docker
	jobs map[string]bool
}

// nomadAgent is the agent's configuration, for a directory. It looks for no updates, no Consul and no cloud.
const nomadAgent = `{
  "data_dir": "%[1]s/nomad", "disable_update_check": true, "bind_addr": "127.0.0.1",
  "advertise": {"http": "127.0.0.1", "rpc": "127.0.0.1", "serf": "127.0.0.1"},
  "consul": {"auto_advertise": false, "server_auto_join": false, "client_auto_join": false},
  "server": {"enabled": true, "bootstrap_expect": 1},
  "client": {
    "enabled": true, "servers": ["127.0.0.1"], "network_interface": "eth0", "cpu_total_compute": 9000,
    "options": {"fingerprint.denylist": "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"}
  },
  "plugin": [{"docker": [{"config": [{"endpoint": "unix://%[1]s/sock", "gc": [{"image": false}]}]}]}]
}`

// nomadJob is a job, for a name, a count, an image and an argument.
const nomadJob = `job %q {
  group "all" {
    count = %d
    update { min_healthy_time = "1s" }
    task "app" {
      driver = "docker"
      config {
        image = %q
        args  = [%q]
      }
      resources {
        cpu    = 20
        memory = 64
      }
    }
  }
}`

var nomadCLI = inNamespace.with("env", "NOMAD_ADDR=http://127.0.0.1:4646", "nomad")

func (n *nomad) start(ctx context.Context, archive string) error {
	n.jobs = map[string]bool{}
	config := filepath.Join(n.dir, "agent.json")
	err := n.docker.start(ctx, archive)
	if err == nil {
		err = os.WriteFile(config, fmt.Appendf(nil, nomadAgent, n.dir), 0o600)
	}
	if err == nil {
		err = n.spawn("nomad", "agent", "-config", config)
	}
	if err != nil {
		return err
	}

	return until(ctx, "Nomad's node is ready", func() bool {
		out, _ := run(ctx, "", nomadCLI.with("node", "status")...) // it fails until the agent listens
		return strings.Contains(out, "ready")
	})
}

func (n *nomad) put(ctx context.Context, name string, replicas int, argument string) error {
	n.jobs[name] = true
	_, err := run(ctx, fmt.Sprintf(nomadJob, name, replicas, image, argument), nomadCLI.with("job", "run", "-detach", "-")...)
	return err
}

func (n *nomad) list(ctx context.Context) error { return nomadCLI.run(ctx, "node", "status", "-self") } // with its allocations

func (n *nomad) stop(ctx context.Context) (err error) {
	for name := range n.jobs {
		err = errors.Join(err, nomadCLI.run(ctx, "job", "stop", "-detach", "-purge", name))
	}
	if err == nil { // the processes that keep the logs would outlive the agent
		err = until(ctx, "Nomad has stopped its tasks", func() bool { return !n.keepsLogs() })
	}
	return errors.Join(err, n.docker.stop(ctx))
}

func (n *nomad) keepsLogs() bool {
	for pid, args := range processes() {
		ours := len(n.daemons) > 1 && parent(pid) == n.daemons[1].Process.Pid
		if ours && len(args) > 1 && strings.Contains(args[1], "log") {
			return true
		}
	}
	return false
}
