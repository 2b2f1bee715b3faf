// Package deployment defines the kind Deployment, which keeps a number of equal pods and moves them from one revision to the next.
//
// Start with decide, in decide.go. It lists the stages of a decision, which is a pure function, and names the file of each:
//
//	state.go, reads.go   a decision's inputs        derive.go and derive_pods.go compute the reads, lookups.go the rest
//	decide.go            the stages, in order
//	status.go            its outputs                the next decision finds them in state.Last
//
// kind.go connects them with the engine, and deployment.go is the table of fields. explain.go begins the findings.
//
// # Terms
//
//   - A template is the spec of a pod together with the versions of its configs and secrets, which are its pins. Its hash identifies it.
//   - A slot is a pod's place, numbered from 0. The replicas have the first slots, and surge pods those beyond.
//   - An edit creates, updates or deletes a pod. An update restarts it in place.
//   - A move takes a pod to another machine. A drain, a balance or a rule displaces the pod, which then waits for its turn: the
//     deployment's permission. Meanwhile a surge pod with the same template stands in for it.
//   - A proof says that one pod has worked with a template. Without one, the template is a candidate, and reaches only a few
//     pods, the canaries.
//   - The trial asks whether all pods work with the newest revision. It ends a probation after they first do. If it fails, they
//     roll back.
//
// # Adding a field
//
// Add it to the table in deployment.go, with Since set to the feature level that introduces it. Run `make generate` before you use it,
// since the generator compiles this package. A field of the spec is then a method of state.Spec. It must have no Default, which would
// change the reads of existing deployments, so it reads as zero where people leave it out; see patience for an example. A field of the
// status also goes into the struct status, summarize sets it, and keptOverStop says whether it outlasts a stop.
package deployment
