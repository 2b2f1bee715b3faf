package versus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// docker is a Docker daemon.
type docker struct{ sandbox }

func (d *docker) cli() command { return command{"docker", "-H", "unix://" + d.dir + "/sock"} }

func (d *docker) start(ctx context.Context, archive string) error {
	err := d.create(ctx)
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

func (d *docker) list(ctx context.Context) error { return d.cli().run(ctx, "ps") }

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

func (s *swarm) put(ctx context.Context, app service) error {
	cli := s.cli().with("service")
	if s.services[app.name] {
		return cli.run(ctx, "update", "--detach", "--args="+strings.Join(app.arguments(), " "), app.name)
	}

	s.services[app.name] = true
	create := cli.with("create", "--detach", "--no-resolve-image", "--name", app.name, "--replicas", strconv.Itoa(app.replicas), appImage)
	return create.run(ctx, app.arguments()...)
}

func (s *swarm) stop(ctx context.Context) error {
	_ = s.cli().run(ctx, "swarm", "leave", "--force") // the start may have failed
	return s.remove(ctx)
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

// nomadJob is a job, for a name, a count, an image and arguments.
const nomadJob = `job %q {
  group "all" {
    count = %d
    update { min_healthy_time = "1s" }
    task "app" {
      driver = "docker"
      config {
        image = %q
        args  = %s
      }
      resources {
        cpu    = 20
        memory = 64
      }
    }
  }
}`

var nomadCLI = inSandbox.with("env", "NOMAD_ADDR=http://127.0.0.1:4646", "nomad")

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

func (n *nomad) put(ctx context.Context, s service) error {
	n.jobs[s.name] = true
	_, err := run(ctx, fmt.Sprintf(nomadJob, s.name, s.replicas, appImage, s.argumentList()), nomadCLI.with("job", "run", "-detach", "-")...)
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
	return errors.Join(err, n.remove(ctx))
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
