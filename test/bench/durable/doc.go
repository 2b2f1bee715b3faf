// Package durable compares durable writes with etcd: on the same disk, with the same number of clients and the
// same amount of data, in one run.
//
// Each client writes one value after the other, and waits until each is acknowledged. [Measure] measures any
// function that writes so. [StartEtcd] provides one for a single etcd on loopback. [Comparison.Compare] runs
// two sides in turn and reports medians and ratios.
package durable
