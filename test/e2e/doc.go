// Package e2e tests the guides' promises on real machines. A test runs in a lab: peers in network
// namespaces of their own, which run real containers. The tests use the program as people do, and check the kernel
// where a promise is about processes, addresses or namespaces. Most start a new lab with need. Those that stay within one
// project call share, and run side by side in a common lab.
//
// Start reading at main_test.go, which sets up the lab, and ask_test.go, which runs commands. The tests follow
// what a user does: pods, edits, history, streams, why. Others cover failures: trouble at the start, joining,
// lost machines, partitions.
//
// The tests of `peer why` are one suite (go test -tags system ./test/e2e -run TestWhy). The files why_* contain its tables of
// causes, grouped by what they need of the lab. A new kind of fault or object is one more entry.
//
// The tests need root. They remove their lab, and at their start also what a killed run left behind.
package e2e
