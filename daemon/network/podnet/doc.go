// Package podnet connects pods to the machine's network, with a NAT64 for those that ask for it, and routes to the pods of other machines.
package podnet
