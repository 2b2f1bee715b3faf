package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// Volume is a volume that a person works on. All fields are required.
type Volume struct {
	Peer   *client.Client
	Key    *apiv1.Key
	Author string
	// Print prints results, and Say progress.
	Print func(string)
	Say   func(format string, args ...any)
	// Style fits tables to a terminal.
	Style text.Style
	// Clock reads the times that a person types.
	Clock terminal.Clock
}

// state is a volume with its steps.
type state struct {
	volume.State
	steps []*apiv1.StepStatus
	view  *apiv1.View
}

func (v Volume) state(ctx context.Context) (state, error) {
	got, err := v.Peer.Status(ctx, &apiv1.StatusRequest{Key: v.Key})
	one := append(got.GetObjects(), nil)[0]
	o := one.GetObject()
	return state{volume.Read(client.KeyOf(v.Key), o.GetId(), o.GetFields(), o.GetStatus()), one.GetSteps(), got.GetView()}, err
}

// lacksRoom reports whether the volume has never had data, because its reachable first home has no room for it.
func (s state) lacksRoom() bool {
	return s.Claim.Machine == "" && s.Request.From == host.FromEmpty && !slices.Contains(s.view.GetUnreachable(), s.Home()) &&
		slices.ContainsFunc(s.steps, func(st *apiv1.StepStatus) bool { return st.GetCode() == api.DiskFull })
}

func (v Volume) patch(field, value string) *apiv1.Edit {
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: v.Key, Fields: api.Fields{field: value}}
}

// write needs no question: it creates a volume only to fill it, and deletes only one that it could not fill.
func (v Volume) write(ctx context.Context, message string, e *apiv1.Edit) error {
	_, err := v.Peer.Apply(ctx, &apiv1.ApplyRequest{Author: v.Author, Message: message, Edits: []*apiv1.Edit{e}, Confirmed: true})
	return err
}

// await waits until the volume is done, and says every second what has changed. It fails when the given step does.
func (v Volume) await(ctx context.Context, step string, done func(state) bool) (s state, err error) {
	began := time.Now()
	for i, said := 1, ""; ; i++ {
		if s, err = v.state(ctx); err != nil || done(s) {
			return s, err
		}
		for _, st := range s.steps {
			if st.GetStep() == step && failed(st, time.Since(began)) {
				return s, s.failure(st)
			}
		}
		if i%10 == 0 {
			if now := Progress(ctx, v.Peer, v.Key); now != said && now != "" {
				said = now
				v.Say("%s", now)
			}
		}
		if !syncs.After(ctx, 100*time.Millisecond) {
			return s, fmt.Errorf("the request continues without this command; see `peer why %s`", s.Key)
		}
	}
}

// holdPatience is how long a command ignores failures of the step hold that have no specific code.
// They are normal while the pods stop.
const holdPatience = 30 * time.Second

// failed reports whether a step has a failure for which a command stops waiting.
func failed(st *apiv1.StepStatus, waited time.Duration) bool {
	switch code := st.GetCode(); {
	case code == api.NoMajority, code == api.EntriesSpent, code == api.VolumeConverting:
		return false
	case st.GetState() == "retrying" && st.GetStep() == volume.StepHold && (code == api.StepFailed || code == api.UndoFailed):
		return waited >= holdPatience
	}
	return st.GetState() == "blocked" || st.GetState() == "retrying"
}

// failure returns the error of a step. A request outlives the command, and may replace the data later.
func (s state) failure(st *apiv1.StepStatus) error {
	err := api.Errorf(st.GetCode(), "%s: %s", s.Key, st.GetMessage())
	if s.Request.Machine != "" && s.Claim.Machine != "" {
		err.Message += fmt.Sprintf("\nThe request stays, and takes effect once it can; `peer volume cancel %s` ends it.", s.Key)
	}
	return err
}

// Progress says what a volume or a machine is sending, or else what holds it up. It may return "".
func Progress(ctx context.Context, peer *client.Client, key *apiv1.Key) string {
	got, _ := peer.Volumes(ctx, &apiv1.VolumesRequest{}) // the caller notices errors by its own calls
	for _, d := range got.GetData() {
		if of := client.KeyOf(d.GetKey()); text.Sending(d) != "" && (of == client.KeyOf(key) || key.GetNamespace() == "" && d.GetMachine() == key.GetName()) {
			return of.String() + ": " + text.Sending(d)
		}
		if client.KeyOf(d.GetKey()) == client.KeyOf(key) && d.GetRole() == syncCopy && d.GetSync() == host.SyncCatchingUp {
			return fmt.Sprintf("%s: its copy on %s is catching up, and has %d %%", client.KeyOf(key), d.GetMachine(), d.GetSyncPercent())
		}
	}
	why, _ := peer.Why(ctx, &apiv1.WhyRequest{Key: key})
	if chain := why.GetChain(); len(chain) > 0 {
		last := chain[len(chain)-1].GetStep()
		if last.GetCode() == api.MachineSilent {
			return "waiting for a silent machine; see `peer why " + client.KeyOf(key).String() + "`"
		}
		if last.GetStep() == "vacate" && len(why.GetBeside()) > 0 { // another volume may hold the move up
			all, _ := peer.Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Kind: "Volume", Namespace: key.GetNamespace()}})
			return cmp.Or(failedSend(all.GetObjects(), last.GetMachine()), last.GetMessage())
		}
		return last.GetMessage()
	}
	return ""
}

// failedSend says why a machine fails to send one of the volumes, or returns "".
func failedSend(volumes []*apiv1.ObjectState, machine string) string {
	for _, v := range volumes {
		for _, s := range v.GetSteps() {
			if s.GetStep() == "send" && s.GetState() == "retrying" && s.GetMachine() == machine {
				return fmt.Sprintf("%s: send on %s: %s", client.KeyOf(v.GetObject().GetKey()), machine, s.GetMessage())
			}
		}
	}
	return ""
}

// moveEdit returns the edit that moves the volume to a machine.
func (v Volume) moveEdit(ctx context.Context, machine string) (*apiv1.Edit, error) {
	if machine == "" {
		return nil, fmt.Errorf("name the machine that %s moves to", v.Key)
	}

	s, err := v.state(ctx)
	if err == nil {
		_, err = v.Peer.Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Kind: "Machine", Name: machine}})
	}
	if err == nil && s.Request.From != "" && !s.lacksRoom() {
		err = fmt.Errorf("%s is being created or replaced; see `peer why %[1]s`", s.Key)
	}
	if err == nil && s.Home() == machine {
		err = fmt.Errorf("%s is on %s already", s.Key, machine)
	}
	return v.patch(volume.FieldRequest, s.Ask(volume.Request{Machine: machine, From: s.Request.From})), err
}

// Move moves the volume and its pods to a machine, or only says what would move.
func (v Volume) Move(ctx context.Context, machine string, planOnly bool) error {
	edit, err := v.moveEdit(ctx, machine)
	if err != nil {
		return err
	}
	plan, err := v.Peer.Plan(ctx, &apiv1.ApplyRequest{Author: v.Author, Edits: []*apiv1.Edit{edit}})
	if err != nil {
		return err
	}
	for _, concern := range plan.GetObjects()[0].GetConcerns() {
		v.Print(concern + "\n")
	}
	if planOnly {
		return nil
	}
	if err := v.write(ctx, "move to "+machine, edit); err != nil {
		return err
	}

	s, err := v.await(ctx, "schedule", requestEnded(machine))
	if err != nil {
		return err
	}
	return v.reportArrival(s, machine)
}

// requestEnded returns the condition that no request for a machine is pending any more.
func requestEnded(machine string) func(state) bool {
	return func(s state) bool { return s.Request.Machine != machine && s.Held() }
}

// reportArrival prints the volume's home, and fails unless that is the requested machine.
func (v Volume) reportArrival(s state, machine string) error {
	if s.Home() != machine {
		return api.Errorf(api.NotInForce, "%s is on %s, because the request was cancelled or overtaken", s.Key, s.Home())
	}
	v.Print(fmt.Sprintf("%s is on %s, generation %d\n", s.Key, machine, s.Claim.Generation))
	return nil
}

// Cancel ends a pending request.
func (v Volume) Cancel(ctx context.Context) error {
	s, err := v.state(ctx)
	if err != nil {
		return err
	}
	if restore, pending := s.Restoring(); pending {
		return v.cancelRestore(ctx, restore.ID)
	}
	if s.Request.Machine == "" || s.Claim.Machine == "" {
		return fmt.Errorf("no move of %s was requested; `peer machine resume` ends the moves of a drain", s.Key)
	}
	v.Say("cancelling the move of %s to %s", s.Key, s.Request.Machine)
	return v.write(ctx, "cancel the move", &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: v.Key, Unset: []string{volume.FieldRequest}})
}

// worker returns the volume's home if that is reachable, or else the machine that answers.
func (v Volume) worker(ctx context.Context) (state, string, error) {
	s, err := v.state(ctx)
	if home := s.Status.String("status.machine"); home != "" && !slices.Contains(s.view.GetUnreachable(), home) {
		return s, home, err
	}
	return s, s.view.GetMachine(), err
}

// find returns the data with a name such as m2/1.
func (v Volume) find(ctx context.Context, name string) (*apiv1.VolumeData, error) {
	got, err := v.Peer.Volumes(ctx, &apiv1.VolumesRequest{PastOf: v.Key})
	for _, d := range got.GetData() {
		if client.KeyOf(d.GetKey()) == client.KeyOf(v.Key) && d.GetMachine()+"/"+d.GetName() == name {
			return d, nil
		}
	}
	return nil, cmp.Or[error](err, api.Errorf(api.NotFound, "no reachable machine has the data %q of %s; `peer volume ls` lists it, as in m2/1", name, client.KeyOf(v.Key)))
}

// Recover lets the volume continue from other data, or from "empty".
func (v Volume) Recover(ctx context.Context, data string) error {
	s, machine, err := v.worker(ctx)
	r := volume.Request{Machine: machine, From: data}
	if err == nil && data != host.FromEmpty {
		var d *apiv1.VolumeData
		if d, err = v.find(ctx, data); d.GetRole() == "partial" {
			return fmt.Errorf("%s is incomplete; choose a copy, or data that was set aside", data)
		}
		if d.GetRole() == syncCopy && d.GetSync() == host.SyncCatchingUp {
			return fmt.Errorf("%s is still catching up, so it holds no usable file system; wait, or choose other data", data)
		}
		if risk := riskOf(s.State, d); risk != "" {
			v.Say("warning: %s %s", data, risk)
		}
		if states := past.List([]*apiv1.VolumeData{d}, nil); len(states) > 0 {
			v.sayChoice(states[0], states[0].Time)
		}
		r = volume.Request{Machine: d.GetMachine(), From: d.GetName()}
		if d.GetRole() == string(past.Timed) {
			r, err = v.duplicate(ctx, d.GetMachine(), d.GetName(), v)
		}
	}
	if err != nil {
		return err
	}
	return v.replace(ctx, "continue from "+data, r)
}

// syncCopy is the role of the other disk of a synchronous volume.
const syncCopy = "sync copy"

// riskOf describes what empty data, or a disk of a synchronous volume, may lack. It returns "" for other data.
func riskOf(s volume.State, d *apiv1.VolumeData) string {
	switch {
	case d.GetRole() == "empty":
		return "is from before the volume had any files"
	case d.GetRole() == "home" && s.Claim.Sync:
		return "lacks acknowledged writes if its copy has gone on without it; the pods restart, and a new copy is made"
	case d.GetRole() != syncCopy:
		return ""
	case d.GetMachine() == volume.Partner(s) && slices.Contains(volume.Copies(s), d.GetMachine()):
		return fmt.Sprintf("was in sync at the last report; it lacks any writes that %s has made alone since", s.Claim.Machine)
	}
	return fmt.Sprintf("was not in sync at the last report; it lacks the writes that %s has made alone", s.Claim.Machine)
}
