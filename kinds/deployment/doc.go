// Package deployment defines the kind Deployment, which keeps a number of equal pods and moves them
// from one revision to the next.
//
// Start with [Kind], in pods.go. roll.go decides, as a pure function, which pods may change now.
// turns.go decides likewise which pods may leave their machines.
// trial.go decides whether a new revision has failed, and jobs.go makes a rollout wait for jobs.
// images.go keeps the digests of each revision. advice.go takes what follows from measurements into the log: a number of pods for
// scale.go, or the verdict that a revision fails requests.
package deployment
