package main

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// report is the output of a storm.
type report struct {
	// out gets the course of the storm, and details also gets the starts of containers and each failed request.
	out, details io.Writer

	mu       sync.Mutex // guards breaches and the writers
	breaches []string
}

func clock(t time.Time) string { return t.Format("15:04:05.0") }

func (r *report) write(to io.Writer, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintln(to, clock(time.Now()), fmt.Sprintf(format, args...))
}

func (r *report) say(format string, args ...any) {
	r.write(io.MultiWriter(r.out, r.details), format, args...)
}

func (r *report) detail(format string, args ...any) { r.write(r.details, format, args...) }

// breach reports a broken promise, once.
func (r *report) breach(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.mu.Lock()
	isNew := !slices.Contains(r.breaches, text)
	if isNew {
		r.breaches = append(r.breaches, text)
	}
	r.mu.Unlock()

	if isNew {
		r.say("BROKEN: %s", text)
	}
}

// breachIf reports each error that is not nil as a broken promise.
func (r *report) breachIf(errs ...error) {
	for _, err := range errs {
		if err != nil {
			r.breach("%v", err)
		}
	}
}

func (r *report) broken() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.breaches)
}
