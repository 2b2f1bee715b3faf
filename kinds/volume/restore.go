package volume

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// A restore replaces the data of volumes and the specs of workloads together. No pod may see the one without the other, since a
// newer program would migrate the restored data again. One change set writes [FieldRestore] to the volumes and to the workloads:
//
//  1. Each workload stops its pods, and confirms that in its status.
//  2. Once all have, each volume continues from the requested data. That raises its requested term, which a failover does not.
//  3. Once all have, the workloads start their pods.
//
// Each stage follows from the log alone, so a restore resumes after any crash.

// FieldRestore is the field of a volume or a workload that names its last restore.
const FieldRestore = "lifecycle.restore"

// DerivedRestore is the derived field of a workload whose pods must not run. It has the ID of the restore, and a volume that it
// waits for.
const DerivedRestore = "restoring"

// Restore is a rollback with data.
type Restore struct {
	ID                 string
	Volumes, Workloads []api.Key
}

// OfVolume returns the value of [FieldRestore] for one of its volumes.
func (r Restore) OfVolume(s State) string {
	return api.List(append([]string{r.ID, strconv.FormatInt(s.Claim.Term, 10)}, names(r.Workloads)...)...)
}

// OfWorkload returns the value of [FieldRestore] for one of its workloads, which then has a revision.
func (r Restore) OfWorkload(revision uint64) string {
	return api.List(append([]string{r.ID, strconv.FormatUint(revision, 10)}, names(r.Volumes)...)...)
}

// CameWithData reports whether the pods of a workload have had no new revision since a restore.
func CameWithData(o *lifecycle.Object) bool {
	parts := o.Fields.Strings(FieldRestore)
	if len(parts) < 2 {
		return false
	}

	restored, err := strconv.ParseUint(parts[1], 10, 64)
	return err == nil && o.Revisions.Newest <= restored // a revision that only scales is not the newest
}

// Stopping is the message of a workload whose pods have yet to stop for a restore.
const Stopping = "its pods are stopping for a rollback with data"

func names(keys []api.Key) (list []string) {
	for _, key := range keys {
		list = append(list, key.Kind+"/"+key.Namespace+"/"+key.Name)
	}
	return list
}

// keysOf is the inverse of names. It skips malformed ones.
func keysOf(names []string) (keys []api.Key) {
	for _, name := range names {
		if parts := strings.Split(name, "/"); len(parts) == 3 && !slices.Contains(parts, "") {
			keys = append(keys, api.Key{Kind: parts[0], Namespace: parts[1], Name: parts[2]})
		}
	}
	return keys
}

// Restoring returns the restore that has yet to replace the volume's data. Its list of volumes is empty.
func (s State) Restoring() (r Restore, pending bool) {
	parts := fields.VolumeLifecycle(s.Fields).Restore()
	if len(parts) < 2 {
		return Restore{}, false
	}

	term, err := strconv.ParseInt(parts[1], 10, 64)
	if err != nil || s.Claim.RequestedTerm() > term {
		return Restore{}, false
	}
	return Restore{ID: parts[0], Workloads: keysOf(parts[2:])}, true
}

// RestoreOvertaken reports whether the volume has moved or failed over before a restore has replaced its data. The restore then stays
// pending, so that the earlier specs don't run on the newer data, until a person chooses the data.
func (s State) RestoreOvertaken() bool {
	_, pending := s.Restoring()
	return pending && s.Request.From == ""
}

// Overtaken returns the message about a volume whose restore is overtaken.
func Overtaken(volume api.Key) string {
	return fmt.Sprintf("it has moved or failed over during a rollback with data, and has the newer data, so its pods stay stopped. "+
		"Finish the rollback with `peer volume recover %s DATA`, and the earlier data from `peer volume ls`. "+
		"`peer volume cancel %[1]s` runs the earlier specs on the newer data", volume)
}

// RestoreFields returns the fields that a workload needs for restores. loop is the one that stops its pods.
func RestoreFields(loop string) (request, confirmation api.Field) {
	request = api.Field{Path: FieldRestore, Type: api.TypeStrings,
		Doc: "The ID, the revision and the volumes of the last `peer rollback --with-data`. No pod runs until their data is restored. " +
			"`peer apply` ignores it."}
	confirmation = api.Field{Path: Halted(loop), Type: api.TypeString, Owner: loop,
		Doc: "The ID of the restore for which all containers have stopped."}
	return request, confirmation
}

// Halted returns the output in which a loop confirms a restore.
func Halted(loop string) string { return api.LoopStatus(loop) + ".halted" }

// DeriveRestore adds [DerivedRestore] to the derived fields of a workload, if it applies.
func DeriveRestore(o *lifecycle.Object, c lifecycle.Cluster, derived api.Fields) {
	if !o.Fields.Has(FieldRestore) {
		return
	}

	parts := o.Fields.Strings(FieldRestore)
	for _, key := range keysOf(parts) {
		v, ok := c.Object(key)
		if !ok || v.Deleted || !Is(key) {
			continue
		}
		if r, pending := In(c, v).Restoring(); pending && r.ID == parts[0] {
			derived[DerivedRestore] = api.List(r.ID, key.String())
			return
		}
	}
}

// DeriveHalt adds [DerivedRestore] to the derived fields of a pod that has to stop for one of its volumes. That covers the pods of an
// overtaken restore that began on the other side of a partition, where it seemed complete.
func DeriveHalt(s State, derived api.Fields) {
	switch r, _ := s.Restoring(); {
	case s.RestoreOvertaken():
		derived[DerivedRestore] = api.List(r.ID, s.Key.String())
	case s.IsConverting():
		derived[DerivedRestore] = api.List(conversion, s.Key.String())
	}
}

// Halts returns the ID of the restore for which a workload with these reads has to stop, and a message about it. The ID is empty if
// there is none.
func Halts(reads api.Fields) (id, message string) {
	parts := reads.Strings(DerivedRestore)
	if len(parts) != 2 {
		return "", ""
	}
	if parts[0] == conversion {
		return conversion, fmt.Sprintf("no container runs while %s is converted; see `peer why %[1]s`", parts[1])
	}
	return parts[0], fmt.Sprintf("no container runs until the data of %s is restored; see `peer why %[1]s`", parts[1])
}

// awaitedWorkload implements [homeFacts.AwaitedWorkload].
func awaitedWorkload(c lifecycle.Cluster, r Restore) (key string, replaced bool) {
	for _, workload := range r.Workloads {
		if o, exists := c.Object(workload); exists && !hasHalted(o, r.ID) {
			return workload.String(), !o.Deleted && !takesPart(o, r.ID)
		}
	}
	return "", false
}

// takesPart reports whether a workload knows of a restore. One that was deleted and made again does not.
func takesPart(o *lifecycle.Object, id string) bool {
	parts := o.Fields.Strings(FieldRestore)
	return len(parts) > 0 && parts[0] == id
}

// haltPatience is how long the pods may take to stop for a restore, before that counts as a failure. The restore goes on waiting.
const haltPatience = 5 * time.Minute

// The results of the step locate while a restore can't replace the data. It keeps its last outputs.

func awaitingPods(volume api.Key, workload string) error {
	const format = "its data is restored once the pods of %s have stopped; `peer volume cancel %s` cancels that"
	return &lifecycle.Pending{Message: fmt.Sprintf(format, workload, volume)}
}

func abandonedRollback(volume api.Key, workload string, last locateStatus) error {
	const format = "%s no longer takes part in its rollback with data, as after it was deleted and made again; " +
		"end that with `peer volume cancel %s`"
	message := fmt.Sprintf(format, workload, volume)
	return &lifecycle.Error{Code: api.VolumeRestoring, Wait: true, Message: message, Outputs: codec.Encode(last)}
}

func expiredRollback(volume api.Key, last locateStatus) error {
	return &lifecycle.Error{Code: api.VolumeRestoring, Wait: true, Message: Overtaken(volume), Outputs: codec.Encode(last)}
}

// runners holds the loop and the step that run the containers of each kind of workload.
var runners = map[string]struct{ loop, step string }{
	"Pod": {"container", "container"}, "Deployment": {"deployment", "pods"}, "Job": {"job", "runs"},
}

// hasHalted reports whether a workload has stopped for a restore, and will start only with the spec that came with that.
func hasHalted(o *lifecycle.Object, id string) bool {
	runner := runners[o.Key.Kind]
	result := o.Results[runner.step]
	idle := result.Phase == lifecycle.PhaseNever || result.Phase == lifecycle.PhaseUndone
	if o.Deleted {
		return idle
	}
	return takesPart(o, id) && (idle || result.Outputs.String(Halted(runner.loop)) == id)
}
