//go:build system

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
)

// patience bounds every wait. It is far longer than anything should take here.
const patience = 40 * time.Second

// tick is the shortest pause between two checks of a condition.
const tick = 20 * time.Millisecond

// answer is the output and exit code of a command.
type answer struct {
	out, err string
	code     int
}

func (a answer) String() string {
	return fmt.Sprintf("exit code %d\n%s%s", a.code, a.out, a.err)
}

// ask runs a command at machine n. The input may be empty.
func (c *cluster) ask(t testing.TB, n int, input string, args ...string) answer {
	t.Helper()
	return c.program(t, input, append([]string{"--socket", c.lab.Socket(n)}, c.inProject(args...)...)...)
}

// program runs the program with exactly these arguments.
func (c *cluster) program(t testing.TB, input string, args ...string) answer {
	t.Helper()
	return c.run(t, input, nil, args...)
}

// run is like program, with further variables.
func (c *cluster) run(t testing.TB, input string, env []string, args ...string) answer {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), c.limitOf(args)) // cleanups use it too
	defer cancel()
	cmd := exec.CommandContext(ctx, c.peer, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Env = append(cmd.Environ(), env...)
	a := finish(t, cmd)
	noteSecrets(args, input, a)
	return answer{c.withoutProject(a.out), c.withoutProject(a.err), a.code}
}

// limitOf returns how long a command may take.
func (c *cluster) limitOf(args []string) time.Duration {
	if slices.Contains(args, "upgrade") {
		return 2 * patience * time.Duration(c.lab.Nodes()) // each machine fetches and tries the release in its turn
	}
	return 2 * patience
}

// finish runs a command until it ends.
func finish(t testing.TB, cmd *exec.Cmd) answer {
	t.Helper()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatalf("run %q: %v", cmd.Args, err)
	}
	return answer{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// must runs a command that has to succeed, and returns its output.
func (c *cluster) must(t testing.TB, n int, args ...string) string {
	t.Helper()
	a := c.ask(t, n, "", args...)
	if (args[0] == "why" || args[0] == "status") && a.code >= 3 && a.code <= 5 { // the verdict's exit code
		return a.out
	}
	if a.code != 0 {
		t.Fatalf("peer %s at m%d: %v", strings.Join(args, " "), n, a)
	}
	return a.out
}

// apply applies a spec at machine n as a person.
func (c *cluster) apply(t testing.TB, n int, author, spec string) answer {
	t.Helper()
	a := c.run(t, spec, []string{"SUDO_USER=" + author}, c.inProject("--socket", c.lab.Socket(n), "apply", "-f", "-")...)
	if a.code != 0 {
		t.Fatalf("apply at m%d: %v", n, a)
	}
	return a
}

// says checks that a text contains all parts, in this order.
func says(t testing.TB, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, p := range parts {
		_, after, found := strings.Cut(rest, p)
		if !found {
			t.Fatalf("this does not say %q (in order):\n%s", p, text)
		}
		rest = after
	}
}

// refuses checks that a command failed with exit code 1 and a message that contains these parts.
func refuses(t *testing.T, a answer, parts ...string) {
	t.Helper()
	refusesWith(t, 1, a, parts...)
}

func refusesWith(t *testing.T, code int, a answer, parts ...string) {
	t.Helper()
	if a.code != code {
		t.Fatalf("this should be refused with exit code %d: %v", code, a)
	}
	says(t, a.err, parts...)
	if strings.Contains(a.err, "goroutine ") || strings.Contains(a.err, "Usage:") {
		t.Errorf("a refusal is one message, not this:\n%s", a.err)
	}
}

// seen is an object as a machine sees it.
type seen struct{ *apiv1.ObjectState }

func (s seen) status(path string) string {
	return api.Fields(s.GetObject().GetStatus()).String("status." + path)
}

func (s seen) number(path string) int64 {
	return api.Fields(s.GetObject().GetStatus()).Int("status." + path)
}

func (s seen) phase() string { return s.GetObject().GetPhase() }

func (s seen) ready() bool {
	return s.GetObject().GetVerdict() == "converged" && s.phase() == api.TargetReady
}

// step returns one step of the object's lifecycle.
func (s seen) step(name string) *apiv1.StepStatus {
	for _, st := range s.GetSteps() {
		if st.GetStep() == name {
			return st
		}
	}
	return nil
}

// await watches an object at machine n until a condition holds, and returns the object.
func (c *cluster) await(t testing.TB, n int, key, what string, met func(seen) bool) seen {
	t.Helper()
	k := c.key(t, key)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	states, err := c.lab.Client(n).Watch(ctx, &apiv1.WatchRequest{Kind: k.Kind, Namespace: k.Namespace, Name: k.Name})
	if err != nil {
		t.Fatalf("watch %s at m%d: %v", key, n, err)
	}
	defer states.Close()
	last := seen{}
	for states.Receive() {
		last = seen{states.Msg()}
		if met(last) {
			return last
		}
	}
	t.Fatalf("%s is not %s at m%d after %s (%v); it was\n%v\n%v", key, what, n, patience, states.Err(), last, c.ask(t, n, "", "why", key))
	return last
}

func keyOf(t testing.TB, s string) api.Key {
	t.Helper()
	if !strings.Contains(s, "/") {
		s = "pod/" + s
	}
	key, err := kinds.Catalog().KeyFromString(s)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// awaitReady waits until the object is ready and has converged.
func (c *cluster) awaitReady(t testing.TB, n int, key string) seen {
	t.Helper()
	return c.await(t, n, key, "ready", func(s seen) bool { return !s.GetGone() && s.ready() })
}

// awaitRev waits until the object is ready and has converged with a revision.
func (c *cluster) awaitRev(t *testing.T, n int, key, rev string) seen {
	t.Helper()
	return c.await(t, n, key, "ready with revision "+rev, func(s seen) bool { return s.ready() && s.GetObject().GetRev() == rev })
}

// current returns an object as machine n sees it now.
func (c *cluster) current(t *testing.T, n int, key string) seen {
	t.Helper()
	return c.await(t, n, key, "seen at all", func(seen) bool { return true })
}

func (c *cluster) awaitGone(t *testing.T, n int, key string) {
	t.Helper()
	c.await(t, n, key, "gone", func(s seen) bool { return s.GetGone() })
}

// until polls until a condition holds. The pauses grow, since most checks start a program and other labs need the
// cores.
func until(t testing.TB, what string, met func() bool) {
	t.Helper()
	untilWithin(t, patience, what, met)
}

// untilWithin is [until] for a condition that takes long by design.
func untilWithin(t testing.TB, limit time.Duration, what string, met func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), limit) // cleanups use it too
	defer cancel()
	for begin := time.Now(); !met(); {
		if !syncs.After(ctx, tick+min(time.Since(begin)/8, 15*tick)) {
			t.Fatalf("%s: not after %s", what, limit)
		}
	}
}

// remove deletes objects when the test has ended, and checks that they go. Neighbours of one kind go together.
func (c *cluster) remove(t testing.TB, keys ...string) {
	t.Helper()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		var batch []api.Key
		for i, key := range keys {
			batch = append(batch, c.key(t, key))
			if i+1 < len(keys) && keyOf(t, keys[i+1]).Kind == batch[0].Kind {
				continue
			}
			if err := c.delete(ctx, batch...); err != nil {
				t.Errorf("tidy up: %v", err)
			}
			batch = nil
		}
	})
}

// delete deletes those of the objects that exist, and waits until they are gone. It erases their data, so a later test can use the names.
func (c *cluster) delete(ctx context.Context, keys ...api.Key) error {
	var going []string
	for _, k := range keys {
		_, err := c.lab.Client(1).Apply(ctx, &apiv1.ApplyRequest{
			Edits: []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: client.KeyTo(k)}}, Author: "tidy",
			Confirmed: true, Now: true,
		})
		if client.Is(err, api.NotFound) {
			continue
		}
		if err != nil {
			return fmt.Errorf("delete %s: %w", k, err)
		}
		going = append(going, k.String())
	}
	if len(going) == 0 {
		return nil
	}
	return c.command(ctx, append([]string{"--socket", c.lab.Socket(1), "wait", "--for", "deleted"}, going...)...)
}
