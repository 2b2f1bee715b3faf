package oneoff

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/sources"
)

// Pods creates and deletes the pods of the one-off commands that this machine takes. All exported fields are required.
type Pods struct {
	Read  sources.Read
	Write func(context.Context, peer.Write) (peer.Answer, error)
	// Apply is like Write, for a request that brings parts of its own. It checks the caller's rights, and seals secrets.
	Apply      func(context.Context, Request, []peer.Edit) (*apiv1.ApplyResponse, error)
	Privileges *auth.Privileges
	Log        *slog.Logger

	// held has the keys of the pods and secrets whose commands last. A key enters before its object is written, so that no sweep takes that.
	held sync.Map
}

// Request asks for a pod that is like those of an app.
type Request struct {
	App       api.Key
	Container string
	Volumes   bool
	// KeepsEntrypoint, with HasCommand, gives the container one argument, which the command's words replace.
	KeepsEntrypoint, HasCommand bool

	// Image replaces that of the container, and Spec the whole spec of the app's pods. Objects creates volumes and secrets with the
	// pod; the secrets also go with it. All are optional.
	Image   string
	Spec    api.Fields
	Objects []peer.Edit
	// Author and Confirmed are those of the apply that such a request takes.
	Author    string
	Confirmed bool
}

// isPlain reports whether the pod has nothing that the app lacks.
func (r Request) isPlain() bool { return r.Image == "" && len(r.Spec) == 0 && len(r.Objects) == 0 }

// Pod is the pod of one command.
type Pod struct {
	Key       api.Key
	Container string
	// Unmounted lists the paths at which the app has data, and the pod has none.
	Unmounted []string

	request Request
	spec    api.Fields
	// objects creates the volumes and secrets of the request.
	objects []peer.Edit
}

// Plan returns the pod for a request. For a plain one, the caller needs the rights of entering the app, and not those of applying the
// pod, since that can do nothing that the app can't.
func (p *Pods) Plan(ctx context.Context, r Request) (planned Pod, err error) {
	err = p.Read(ctx, func(c *peer.Core) *api.Error {
		m, fault := modelFor(c, r)
		if fault != nil {
			return fault
		}
		if fault := p.Privileges.MayReach(auth.CallerOf(ctx), c, m.source); fault != nil {
			return fault
		}

		m.Volumes, m.Holder = r.Volumes, sources.View(c).GetMachine()
		planned = Pod{Key: newKey(r.App), Container: m.Container, request: r}
		if planned.objects, fault = objectsOf(r, m.Holder); fault != nil {
			return fault
		}
		planned.spec, planned.Unmounted, fault = m.Fields()
		return cmp.Or(fault, refuseSecondServer(c, r, planned.spec))
	})
	return planned, err
}

func newKey(app api.Key) api.Key {
	suffix := pod.OneOffInfix + strings.ToLower(rand.Text()[:6])
	name := strings.TrimRight(app.Name[:min(len(app.Name), 63-len(suffix))], "-")
	return api.Key{Kind: "Pod", Namespace: app.Namespace, Name: name + suffix}
}

// Hold creates a pod, calls use once its container runs, and deletes the pod and its secrets, also after the end of the context. If use
// succeeds, but the cluster has taken the container away meanwhile, Hold returns the reason.
func (p *Pods) Hold(ctx context.Context, author string, one Pod, use func() error) error {
	own := append(one.secrets(), one.Key)
	for _, key := range own {
		p.held.Store(key, true)
		defer p.held.Delete(key)
	}

	lasting := context.WithoutCancel(ctx) // so that it is known whether the pod exists
	if err := p.create(lasting, author, one); err != nil {
		return err
	}
	for _, key := range own {
		defer p.delete(lasting, author, key, "its command has ended")
	}

	machine, err := p.await(ctx, one)
	if err != nil {
		return err
	}

	watching, stop := context.WithCancel(ctx)
	defer stop()
	departure := make(chan error, 1) // the only result
	go func() { departure <- p.deleteOnDeparture(watching, author, one.Key, machine) }()

	err = use()
	stop()
	if err := cmp.Or(<-departure, err); err != nil {
		return err
	}
	return p.Read(ctx, func(c *peer.Core) *api.Error { return interruption(c, one.Key, machine) })
}

// create writes a pod and its objects.
func (p *Pods) create(ctx context.Context, author string, one Pod) error {
	edit := peer.Edit{Key: one.Key, Fields: one.spec, MustNotExist: true}
	if one.request.isPlain() {
		if err := p.write(ctx, author, "one-off command like "+one.request.App.String(), edit); err != nil {
			return rpc.Error(err)
		}
		return nil
	}

	done, err := p.Apply(ctx, one.request, append(one.objects, edit))
	isPod := func(o *apiv1.Outcome) bool { return rpc.KeyOf(o.GetKey()) == one.Key }
	if err == nil && !slices.ContainsFunc(done.GetOutcomes(), isPod) { // a fork leaves it out
		return rpc.Error(api.Errorf(api.Invalid, "%s", strings.Join(done.GetWarnings(), "\n")))
	}
	return err
}

// deleteOnDeparture deletes a pod once it has to leave its machine, and returns that reason. It returns nil if the context ends first.
// A command can't move, and the pod would otherwise run, and hold up the move of its volumes, until another machine is ready for it.
func (p *Pods) deleteOnDeparture(ctx context.Context, author string, key api.Key, machine string) error {
	for syncs.After(ctx, departurePoll) {
		var reason *api.Error
		_ = p.Read(ctx, func(c *peer.Core) *api.Error { // it fails only when the context or the peer ends
			if seen, ok := c.See(key); ok && machineOf(seen.Object) != machine {
				reason = interruption(c, key, machine)
			}
			return nil
		})

		if reason != nil {
			p.delete(context.WithoutCancel(ctx), author, key, "it has to leave "+machine)
			return rpc.Error(reason)
		}
	}
	return nil
}

func (p *Pods) write(ctx context.Context, author, message string, e peer.Edit) error {
	answer, err := p.Write(ctx, peer.Write{Author: author, Message: message, Edits: []peer.Edit{e}})
	if err == nil && answer.Err != nil {
		return answer.Err
	}
	return err
}

// delete deletes a pod, or erases a secret. It logs a failure, which the next sweep repairs.
func (p *Pods) delete(ctx context.Context, author string, key api.Key, why string) {
	edit := peer.Edit{Kind: peer.EditDelete, Key: key}
	if admit.Sealed(key) {
		edit = peer.Erase(key)
	}

	err := p.write(ctx, author, why, edit)
	if err != nil && api.CodeOf(err) != api.NotFound {
		p.Log.Warn("can't delete an object of a one-off command", "object", key, "error", err)
	}
}

const (
	// patience is how long a step of a pod may keep failing. A refusal by the first machine, or a secret on its way, take less.
	patience = 10 * time.Second
	poll     = 50 * time.Millisecond
	// departurePoll is slower, since it lasts as long as a command.
	departurePoll = 500 * time.Millisecond
)

// await returns the machine on which a pod's container has started. A slow step, such as a pull, may take as long as its own timeout.
func (p *Pods) await(ctx context.Context, one Pod) (string, error) {
	for lastWell := time.Now(); syncs.After(ctx, poll); {
		var machine string
		var trouble *api.Error
		err := p.Read(ctx, func(c *peer.Core) (fault *api.Error) {
			machine, trouble = progress(c, one.Key)
			return interruption(c, one.Key, "")
		})

		switch {
		case err != nil || machine != "":
			return machine, err
		case trouble == nil:
			lastWell = time.Now()
		case time.Since(lastWell) > patience:
			return "", rpc.Error(api.Errorf(trouble.Code, "a pod like those of %s can't start: %s", one.request.App, trouble.Message))
		}
	}
	return "", ctx.Err()
}

// progress returns the machine on which a pod's container runs, or else its obstacle if it has one.
func progress(c *peer.Core, key api.Key) (machine string, trouble *api.Error) {
	seen, ok := c.See(key)
	switch step := seen.Eval.Trouble(); {
	case !ok:
	case seen.Eval.Silent != "":
		trouble = api.Errorf(api.MachineUnreachable, "its machine %s is silent", seen.Eval.Silent)
	case pod.Started(seen.Object, c.Cluster(nil)):
		machine = machineOf(seen.Object)
	case step.Code == api.VolumesElsewhere: // the usual remedy says that they move
		const remedy = "a one-off command moves no volumes, since that would restart their apps; `peer volume ls` shows their machines"
		trouble = api.Errorf(api.StepFailed, "%s; %s", step.Message, remedy)
	case step.Step != "":
		trouble = api.Errorf(cmp.Or(step.Code, api.StepFailed), "%s", step.Message)
	}
	return machine, trouble
}

// interruption returns why the cluster stops a pod's container, or nil. machine is the one that has started it, or "".
func interruption(c *peer.Core, key api.Key, machine string) *api.Error {
	var why string
	switch seen, ok := c.See(key); {
	case !ok || seen.Object.Deleted:
		why = "was deleted"
	case seen.Object.Fields.String("lifecycle.target") == api.TargetStopped:
		why = "was stopped"
	case seen.Object.Fields.Has(volume.FieldRestore):
		why = "was stopped for a rollback of its data"
	case pod.Parked(seen.Object):
		why = "was stopped for a drain of " + machineOf(seen.Object)
	case machine != "" && machineOf(seen.Object) != machine:
		why = fmt.Sprintf("had to leave %s, as in a drain or a move of its volumes", machine)
	default:
		return nil
	}
	return api.Errorf(api.Conflict, "%s %s, which ends its command", key, why)
}
