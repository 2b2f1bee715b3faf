package syncs

import "sync"

// All is the limit with which no call waits for another.
const All = 0

// Start calls ask for each item in its own goroutine, at most atOnce at a time. It returns when the last call has begun, with a
// function that waits for all of them.
func Start[T any](items []T, atOnce int, ask func(T)) (wait func()) {
	return start(len(items), atOnce, func(i int) { ask(items[i]) })
}

// Each is like [Start], and returns when all calls have ended.
func Each[T any](items []T, atOnce int, ask func(T)) {
	wait := Start(items, atOnce, ask)
	wait()
}

// Map is like [Each], and returns the answers in the order of the items.
func Map[T, A any](items []T, atOnce int, ask func(T) A) []A {
	answers := make([]A, len(items))
	wait := start(len(items), atOnce, func(i int) { answers[i] = ask(items[i]) })
	wait()
	return answers
}

func start(n, atOnce int, ask func(i int)) (wait func()) {
	if atOnce == All {
		atOnce = n
	}

	var asked sync.WaitGroup
	turns := make(chan struct{}, atOnce) // one for each call in progress
	for i := range n {
		turns <- struct{}{}
		asked.Go(func() {
			defer func() { <-turns }()
			ask(i)
		})
	}
	return asked.Wait
}
