package loops

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Sessions holds the sessions of the custom loops that are attached to this peer. It is safe for concurrent use.
// The zero value is ready.
type Sessions struct {
	mu       sync.Mutex // guards sessions
	sessions map[string]*Session
}

// Session is one attached program.
type Session struct {
	ID    string
	loop  string
	Calls chan *apiv1.StepCall // unbuffered, so that a call is made only when the program takes it
	gone  chan struct{}        // closed when the stream ends

	mu      sync.Mutex // guards last and pending
	last    uint64
	pending map[uint64]chan *apiv1.StepResult // each has room for its one result
}

// Attach starts a session. It fails if the loop already has one.
func (p *Sessions) Attach(loop string) (*Session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, taken := p.sessions[loop]; taken {
		return nil, api.Errorf(api.AlreadyExists, "another program is already attached as loop %s on this machine; stop it first", loop)
	}
	s := &Session{
		ID: rand.Text(), loop: loop, Calls: make(chan *apiv1.StepCall), gone: make(chan struct{}), pending: map[uint64]chan *apiv1.StepResult{},
	}
	if p.sessions == nil {
		p.sessions = map[string]*Session{}
	}
	p.sessions[loop] = s
	return s, nil
}

// Detach ends a session, and the calls that wait for it.
func (p *Sessions) Detach(s *Session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sessions, s.loop)
	close(s.gone)
}

func (p *Sessions) of(loop string) (*Session, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, ok := p.sessions[loop]
	return s, ok
}

// ByID finds a session.
func (p *Sessions) ByID(id string) (*Session, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.sessions {
		if s.ID == id {
			return s, true
		}
	}
	return nil, false
}

// Call asks an attached loop to run a step, or to undo it. When ctx ends, Call cancels the request and drops a
// late answer.
func (p *Sessions) Call(ctx context.Context, c host.LoopCall) (lifecycle.Outputs, error) {
	loop, in := c.Loop, c.Inputs
	s, ok := p.of(loop)
	if !ok {
		return nil, detached(loop, in.Machine)
	}
	id, result := s.expect()
	defer s.forget(id)
	call := &apiv1.StepCall{
		Session: s.ID, Id: id, Step: c.Step, Undo: c.Undo, Key: rpc.KeyTo(in.Key), ObjectId: in.ID, Rev: in.Rev,
		Fields: in.Fields, Previous: in.Previous, Machine: in.Machine, Attempt: in.Attempt,
	}
	if deadline, ok := ctx.Deadline(); ok {
		call.DeadlineMs = deadline.UnixMilli()
	}
	if err := s.send(ctx, call); err != nil {
		return nil, err
	}
	select {
	case r := <-result:
		return resultOf(r)
	case <-s.gone:
		return nil, detached(loop, in.Machine)
	case <-ctx.Done():
		s.cancel(id)
		return nil, fmt.Errorf("custom loop %s did not answer: %w", loop, ctx.Err())
	}
}

func detached(loop, machine string) error {
	return &lifecycle.Error{Code: api.LoopDetached, Wait: true, Message: host.Detached(loop, machine)}
}

func resultOf(r *apiv1.StepResult) (lifecycle.Outputs, error) {
	err := failureOf(r)
	if r.GetOwns() {
		owns := &lifecycle.Owns{Err: err}
		for _, c := range r.GetChildren() {
			owns.Children = append(owns.Children, lifecycle.Child{Slot: int(c.GetSlot()), Fields: api.Fields(c.GetFields())})
		}
		err = owns
	}
	return r.GetOutputs(), err
}

// codePattern matches valid error codes. Any other code is replaced by [api.StepFailed].
var codePattern = lazy.Regexp(`^[A-Za-z][A-Za-z0-9]{0,63}$`)

// failureOf returns the error that a call ended with, or nil if its step is done.
func failureOf(r *apiv1.StepResult) error {
	if r.GetMessage() == "" && r.GetCode() == "" {
		return nil
	}
	if r.GetPending() {
		return &lifecycle.Pending{Message: r.GetMessage()}
	}
	code := r.GetCode()
	if !codePattern().MatchString(code) {
		code = api.StepFailed
	}
	failed := &lifecycle.Error{Code: code, Message: r.GetMessage(), Wait: r.GetWait()}
	if len(r.GetOutputs()) > 0 {
		failed.Outputs = r.GetOutputs()
	}
	return failed
}

func (s *Session) expect() (uint64, chan *apiv1.StepResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	result := make(chan *apiv1.StepResult, 1)
	s.pending[s.last] = result
	return s.last, result
}

func (s *Session) forget(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pending, id)
}

func (s *Session) send(ctx context.Context, call *apiv1.StepCall) error {
	select {
	case s.Calls <- call:
		return nil
	case <-s.gone:
		return detached(s.loop, call.GetMachine())
	case <-ctx.Done():
		return fmt.Errorf("custom loop %s accepts no calls: %w", s.loop, ctx.Err())
	}
}

// cancelPatience bounds how long a program may take to accept a cancellation. Its answer is dropped in any case.
const cancelPatience = time.Second

func (s *Session) cancel(id uint64) {
	select {
	case <-time.After(cancelPatience):
	case s.Calls <- &apiv1.StepCall{Session: s.ID, Id: id, Cancel: true}:
	case <-s.gone:
	}
}

// Finish hands a result to the call that waits for it. It drops the result if that call has ended.
func (s *Session) Finish(r *apiv1.StepResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if result, ok := s.pending[r.GetId()]; ok {
		delete(s.pending, r.GetId())
		result <- r
	}
}
