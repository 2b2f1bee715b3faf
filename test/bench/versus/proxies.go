package versus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/sim/lab"
)

// secureHost is the host for TLS. Requests without TLS name an address.
const secureHost = "secure.test"

const siteSpecs = `
kind: Pod
name: web
spec: {labels: {app: web}, containers: {app: {image: "` + image + `", ports: {http: 8080}}}}
---
kind: Service
name: web
spec: {select: {app: web}, ports: {http: {port: 8080}}}
---
kind: Site
name: plain
spec: {to: "web:http"}
---
kind: Site
name: secure
spec: {hosts: [` + secureHost + `], to: "web:http", tls: {secret: secure}}
`

// rival is another proxy. It keeps enough connections to the pod open, logs no requests, and sends no telemetry.
type rival struct {
	name  string
	ports map[string]int // by the name of the load
	// line runs in the workshop's directory, where file has the text config. POD in it stands for the pod's address and port.
	line         command
	file, config string
}

var rivals = []rival{
	{caddy, map[string]int{plain: 8001}, command{"caddy", "run", "--config", "Caddyfile"}, "Caddyfile", `{
	admin off
	auto_https off
}
:8001 {
	bind 127.0.0.1
	reverse_proxy POD {
		transport http {
			keepalive_idle_conns_per_host 256
		}
	}
}
`},
	{traefik, map[string]int{plain: 8002, encrypted: 8443}, command{
		"traefik", "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--providers.file.filename=routes.yaml",
		"--entryPoints.plain.address=127.0.0.1:8002", "--entryPoints.secure.address=127.0.0.1:8443",
	}, "routes.yaml", `
http:
  routers:
    plain: {entryPoints: [plain], rule: 'PathPrefix("/")', service: web}
    secure: {entryPoints: [secure], rule: 'Host("` + secureHost + `")', service: web, tls: {}}
  services:
    web: {loadBalancer: {servers: [{url: "http://POD"}]}}
tls:
  certificates: [{certFile: certificate.pem, keyFile: key.pem}]
`},
	{nginx, map[string]int{plain: 8003}, command{"nginx", "-p", ".", "-e", "stderr", "-c", "nginx.conf"}, "nginx.conf", `
daemon off;
pid nginx.pid;
worker_processes auto;
events {}
http {
	access_log off;
	keepalive_requests 100000000;
	upstream web { server POD; keepalive 256; keepalive_requests 100000000; }
	server {
		listen 127.0.0.1:8003 reuseport;
		location / { proxy_pass http://web; proxy_http_version 1.1; proxy_set_header Connection ""; }
	}
}
`},
	{haproxy, map[string]int{plain: 8004}, command{"haproxy", "-db", "-f", "haproxy.cfg"}, "haproxy.cfg", `
listen web
	bind 127.0.0.1:8004
	mode http
	timeout connect 2s
	timeout client 30s
	timeout server 30s
	server web POD
`},
}

// proxy is a proxy that runs.
type proxy struct {
	name  string
	ports map[string]int // by the name of the load
	// Its work is done by the process pid, and by those children of it that have the argument child. All have "".
	pid   int
	child string
}

func (p proxy) processes() []int {
	pids := []int{p.pid}
	for pid, args := range processes() {
		if slices.Contains(args, p.child) && parent(pid) == p.pid {
			pids = append(pids, pid)
		}
	}
	return pids
}

// frontDoor is a lab of one machine, with one pod and all proxies in front of it. stop also cleans up after a start that failed.
type frontDoor struct {
	workshop
	machine starling
	proxies []proxy // the Site first
	spawned []*exec.Cmd
}

func (f *frontDoor) start(ctx context.Context) error {
	if err := f.machine.start(ctx, f.archive); err != nil {
		return err
	}
	l, err := lab.Open(lab.Config{Name: labName, Program: f.peer})
	if err != nil {
		return err
	}
	pod, err := f.applySites(ctx, l)
	if err != nil {
		return err
	}

	f.proxies = []proxy{{site, map[string]int{plain: 80, encrypted: 443}, l.PID(1), "serve-sites"}}
	for _, r := range rivals {
		if !installed(r.line[0]) {
			continue
		}
		if err := f.spawn(r, pod); err != nil {
			return fmt.Errorf("start %s: %w", r.name, err)
		}
	}

	for _, p := range f.proxies {
		if err := until(ctx, p.name+" passes requests to the pod", func() bool { return p.greets(ctx) }); err != nil {
			return fmt.Errorf("%w: %s", err, read("%s/%s.log", f.dir, p.name))
		}
	}
	return nil
}

// applySites starts the pod and its sites, and returns the pod's address and port.
func (f *frontDoor) applySites(ctx context.Context, l *lab.Lab) (string, error) {
	certificate, key := filepath.Join(f.dir, "certificate.pem"), filepath.Join(f.dir, "key.pem")
	err := certify(ctx, f.dir, "DNS:"+secureHost)

	peer := f.machine.first()
	if err == nil {
		_, err = run(ctx, read("%s", certificate)+read("%s", key), peer.with("secret", "set", "secure", "pem")...)
	}
	if err == nil {
		_, err = run(ctx, siteSpecs, peer.with("apply", "-f", "-")...)
	}
	if err == nil {
		err = peer.run(ctx, "wait", "pod/web")
	}
	if err != nil {
		return "", err
	}

	got, err := l.Client(1).Get(ctx, &apiv1.GetRequest{Kind: "Pod", Name: "web"})
	if err != nil {
		return "", fmt.Errorf("get the pod's address: %w", err)
	}
	return net.JoinHostPort(api.Fields(got.GetObjects()[0].GetStatus()).String("status.address"), "8080"), nil
}

func (f *frontDoor) spawn(r rival, pod string) error {
	if err := os.WriteFile(filepath.Join(f.dir, r.file), []byte(strings.ReplaceAll(r.config, "POD", pod)), 0o600); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(f.dir, r.name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()

	line := onMachine.with(r.line...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = f.dir, log, log
	cmd.Env = []string{"HOME=" + f.dir, "PATH=" + os.Getenv("PATH")}
	if err := cmd.Start(); err != nil {
		return err
	}

	f.spawned = append(f.spawned, cmd)
	f.proxies = append(f.proxies, proxy{name: r.name, ports: r.ports, pid: cmd.Process.Pid})
	return nil
}

// greets reports whether the pod's own answer comes back at each port. To wrk, a redirect would count as a success too.
func (p proxy) greets(ctx context.Context) bool {
	for name, port := range p.ports {
		url := "http://127.0.0.1/"
		if name == encrypted {
			url = "https://" + secureHost + "/"
		}

		curl := onMachine.with("curl", "--silent", "--insecure", "--noproxy", "*", "--connect-to", fmt.Sprint("::127.0.0.1:", port), url)
		if out, _ := run(ctx, "", curl...); !strings.HasPrefix(out, "hello from") { // it fails until the proxy listens
			return false
		}
	}
	return true
}

func (f *frontDoor) stop(ctx context.Context) (err error) {
	for _, cmd := range f.spawned {
		err = errors.Join(err, cmd.Process.Signal(syscall.SIGTERM))
		_ = cmd.Wait() // its exit code says nothing
	}
	return errors.Join(err, f.machine.stop(ctx))
}
