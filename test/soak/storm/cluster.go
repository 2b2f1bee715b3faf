package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/sim/lab"
)

const (
	commandLimit = 100 * time.Second
	callLimit    = 20 * time.Second
)

// cluster is the lab, and the ways to talk to its machines.
type cluster struct {
	*lab.Lab
	name, program string
	// clients has one client for each machine, at its number.
	clients [machines + 1]apiv1connect.StarlingClient
}

func allMachines() (list []int) {
	for m := 1; m <= machines; m++ {
		list = append(list, m)
	}
	return list
}

// run runs the program, and returns all that it has printed.
func (c *cluster) run(limit time.Duration, input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()

	cmd := exec.CommandContext(ctx, c.program, args...)
	cmd.Stdin, cmd.WaitDelay = strings.NewReader(input), time.Second
	printed, err := cmd.CombinedOutput()
	said := strings.TrimSpace(string(printed))
	if err != nil {
		return said, fmt.Errorf("peer %s: %w: %s", strings.Join(args, " "), err, said)
	}
	return said, nil
}

// control runs a subcommand of `peer lab`.
func (c *cluster) control(input string, args ...string) (string, error) {
	return c.run(7*time.Minute, input, append([]string{"lab", "--name", c.name}, args...)...)
}

// inside runs a program in the network of a machine.
func (c *cluster) inside(machine int, input string, args ...string) (string, error) {
	return c.control(input, append([]string{"exec", strconv.Itoa(machine), "--"}, args...)...)
}

// peer runs a command at a machine.
func (c *cluster) peer(machine int, input string, args ...string) (string, error) {
	return c.run(commandLimit, input, append([]string{"--lab", fmt.Sprint(c.name, "/", machine)}, args...)...)
}

func (c *cluster) dir(parts ...string) string {
	return filepath.Join(append([]string{lab.DataDir, c.name}, parts...)...)
}

func (c *cluster) dataDir(machine int) string { return c.dir(strconv.Itoa(machine), "data") }

// object has the fields and the status of an object.
type object struct {
	api.Fields
	id       string
	deleting bool
}

// objects returns the objects of a kind as a machine has them, by name. Outside the default namespace, that is NAMESPACE/NAME.
func (c *cluster) objects(ctx context.Context, machine int, kind string) (map[string]object, error) {
	got, err := c.clients[machine].Get(ctx, &apiv1.GetRequest{Kind: kind})
	if err != nil {
		return nil, err
	}

	all := map[string]object{}
	for _, o := range got.GetObjects() {
		fields := api.Fields(o.GetFields()).Clone()
		maps.Copy(fields, o.GetStatus())
		name := strings.TrimPrefix(path.Join(o.GetKey().GetNamespace(), o.GetKey().GetName()), api.DefaultNamespace+"/")
		all[name] = object{fields, o.GetId(), o.GetDeleting()}
	}
	return all, nil
}

// visit sends a request to the site of an app at a machine, over a new connection. Any status but 200 is an error.
func (c *cluster) visit(machine int, app, method, path string, patience time.Duration) (string, error) {
	dial := func(context.Context, string, string) (conn net.Conn, err error) {
		err = c.Within(machine, func() (err error) {
			conn, err = net.DialTimeout("tcp", "127.0.0.1:80", patience)
			return err
		})
		return conn, err
	}
	return fetch(dial, method, "http://"+app+".storm.test"+path, patience)
}

// rows returns the rows that an app has stored.
func (c *cluster) rows(app string) ([]string, error) {
	text, err := c.visit(1, app, http.MethodGet, "/rows", callLimit)
	return strings.Fields(text), err
}

// metrics returns the metrics of a machine's peer.
func (c *cluster) metrics(machine int) (string, error) {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", c.Socket(machine)) }
	return fetch(dial, http.MethodGet, "http://peer/metrics", callLimit)
}

func fetch(dial func(context.Context, string, string) (net.Conn, error), method, url string, patience time.Duration) (string, error) {
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return "", err
	}
	client := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	answer, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()

	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %.100s", answer.StatusCode, strings.TrimSpace(string(body)))
	}
	return string(body), err
}
