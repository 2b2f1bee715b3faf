package volume

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// The codes of a volume's findings.
const (
	dataLeft       = "DataLeftBehind"
	dataReplaced   = "DataReplaced"
	noBackupYet    = "NoBackupYet"
	backupOfUnused = "BackupOfUnused"
	volumeHeldUp   = "VolumeHeldUp"
	volumeKept     = "VolumeKept"
)

func explainer(pods Pods) lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), []finding.Doc{
			{Code: volumeUnmounted, Means: "A workload declares a volume in spec.volumes that no container mounts, so it keeps nothing."},
			{Code: copiesInOneZone, Means: "The volume and all its copies are in one zone. Copies don't move to another zone by themselves."},
			{Code: dataLeft, Means: "A volume or its owner was renamed, so the pods use a new one. A renamed volume is a warning for 24 hours."},
			{Code: dataReplaced, Means: "The volume continues from a copy or a backup, and lacks the writes since."},
			{Code: writesLost, Means: "A failover from a periodic copy may have dropped writes. Each has a warning until a person runs " +
				"`peer volume accept`, or gives the volume other data."},
			{Code: unprotected, Means: "The volume has neither copies nor backups. It is a notice, which raises no alert by default."},
			{Code: otherPasswords, Means: "The repository of the backups has further keys, as after a change of the password."},
			{Code: passwordsUnsaved, Means: "A new password could not be added to the backups, or an earlier one could not be removed."},
			{Code: backupOfUnused, Means: "The volume has scheduled backups, and no pod mounts it. Only `why` shows that."},
			{Code: api.BackupFailed, Means: "The last backup has failed, or has not finished an hour after its time."},
			{Code: noBackupYet, Means: "The volume has settings for backups, but no backup has been made."},
			{Code: api.VolumeFailed, Means: "The file system of a volume that the object uses has stopped."},
			{Code: volumeKept, Means: "The volume has outlived its pod, as after a scale-down. Only `why` shows that."},
			{Code: volumeHeldUp, Means: "A volume that the object uses or moves with is not ready, or its copy or backup fails."},
			stalledDoc,
		}),
		Findings: findings, Describe: describeUse, Serves: serves, Effect: effect,
		Cause: func(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
			return cause(s, pods, of, step, f)
		},
	}
}

// serves reports whether pods can use a volume, which then lacks at most a copy or a backup.
func serves(of lifecycle.Subject) bool {
	hold, _ := of.Eval.Step(StepHold)
	return hold.State == lifecycle.StateDone && !slices.ContainsFunc(of.Eval.Steps, func(s lifecycle.StepState) bool {
		return fails(s) && !slices.Contains([]string{stepSpread, StepCopy, stepCatchUp, stepPrefetch, stepBackup, stepTimely}, s.Step)
	})
}

func findings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o, v := of.Object, Of(of.Object)
	list := slices.Concat(lostWrites(s, v), replaced(o), oneZone(s.Cluster, v), contentsIfFull(s, of), ofPasswords(v))
	list = slices.Concat(list, staleCopies(s, of), stalled(s, of), failingBackup(s, of), setAside(s, v), limitedHistory(s, v))
	if v.Target() != v.Home() {
		for _, key := range Unsent(o, s.In(table.Name, o.Key.Namespace)) {
			if key != o.Key {
				list = append(list, finding.Finding{Code: volumeHeldUp, Severity: finding.Notice, Because: key})
			}
		}
	}

	if of.Works() && fields.VolumeSpec(o.Fields).Backup().HasTo() && !v.status().Backup().HasTime() {
		sentence, advice := fmt.Sprintf("%s has no backup yet", o.Key), "Wait for its schedule"
		if !fields.VolumeSpec(o.Fields).Backup().HasSchedule() {
			sentence, advice = sentence+", and no schedule that would make one", "Set backup.schedule"
		}
		list = append(list, finding.Finding{
			Code: noBackupYet, Severity: finding.Notice, Since: v.status().Backup().Opened(), Sentence: sentence,
			Remedy: finding.Run(advice+", or make one now with %s.", "peer volume backup "+o.Key.String()),
		})
	}
	if of.Works() && s.Asked && len(s.Cluster.Users(o.Key)) == 0 {
		list = append(list, ofUnused(o)...)
	}
	return append(list, ofUnprotected(of)...)
}

// ofUnused returns the hints about a volume that nothing needs.
func ofUnused(o *lifecycle.Object) (list []finding.Finding) {
	if owner := fields.VolumeSpec(o.Fields).Owner(); owner != "" { // the data may be the only copy, so the remedy has no command
		end := "a person deletes it"
		if Of(o).Implicit() {
			end = "a day after the deletion of " + owner
		}
		list = append(list, finding.Hint(volumeKept,
			fmt.Sprintf("%s has outlived its pod of %s, and keeps its data and its space until %s", o.Key, owner, end),
			finding.Advise("Keep it if that pod may return, as after scaling up or undoing a rename: the pod continues with this data.")))
	}
	if fields.VolumeSpec(o.Fields).Backup().HasSchedule() {
		list = append(list, finding.Hint(backupOfUnused, fmt.Sprintf("no pod mounts %s now, so its backups get no new data", o.Key),
			finding.Advise("If the program keeps its data elsewhere now, mount this volume again, or back up the other place.")))
	}
	return list
}

// replaced reports that a volume continues from older data, unless [lostWrites] does.
func replaced(o *lifecycle.Object) []finding.Finding {
	note := Of(o).Claim.Note
	if note == "" || len(Of(o).Undecided()) > 0 {
		return nil
	}
	return []finding.Finding{{
		Object: o.Key, Code: dataReplaced, Severity: finding.Notice, Since: o.Results[StepHold].Finished,
		Sentence: o.Key.String() + " " + note,
		Remedy:   finding.Run("%s shows the earlier data while its machine is reachable.", "peer volume ls"),
	}}
}

// OfUser returns the findings that an object has because of the volumes that it needs. Its own steps don't show them, since its
// containers go on running.
func OfUser(s *lifecycle.Scene, user lifecycle.Subject) (list []finding.Finding) {
	var keys []api.Key
	for _, need := range user.Kind.Needs(user.Object.Key, user.Object.Fields) {
		keys = append(keys, need.Key)
	}
	slices.SortFunc(keys, api.Key.Compare)
	list = slices.Concat(leftBehind(s, user.Object, keys), orphaned(s, user.Object, keys), keepsNothing(s, user))

	for _, key := range slices.Compact(keys) {
		v, ok := s.See(key)
		if !ok {
			continue
		}

		f := finding.Finding{Object: key, Code: volumeHeldUp, Severity: finding.Warning, Because: key}
		switch {
		case Failed(v.Object):
			f.Object, f.Code, f.Severity, f.Blocks = user.Object.Key, api.VolumeFailed, finding.Critical, true
			f.Sentence = fmt.Sprintf("%s can't read or write %s", user.Object.Key, key)
			f.Effect, f.Explains = fmt.Sprintf("%s can't use its data", user.Object.Key), finding.Failing
		case v.Object.Results[stepLimit].Code == api.VolumeFull:
			f.Explains = finding.Failing
		case v.Eval.Verdict == lifecycle.Progressing:
			f.Severity = finding.Notice
		}
		if v.Eval.Verdict != lifecycle.Converged {
			list = append(list, f)
		}

		list = slices.Concat(list, staleCopies(s, v), stalled(s, v))
		for _, observed := range s.Observed(key) {
			if observed.Layer == finding.Harm && observed.Machine == v.Kind.MachineOf(v.Object) && v.Eval.Verdict == lifecycle.Converged {
				observed.Severity = min(observed.Severity, finding.Warning)
				list = append(list, observed)
			}
		}
		list = append(list, contentsIfFull(s, v)...)
		list = append(list, ofData(s, v)...)
	}

	for _, v := range undeclared(s, user.Object.Key, keys) {
		list = append(list, ofData(s, v)...)
	}
	return list
}

// ofData returns the findings about the data of a volume that its users share.
func ofData(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	v := Of(of.Object)
	list := lostWrites(s, v)
	if s.Now.Sub(of.Object.Results[StepHold].Finished) < Kept {
		list = append(list, replaced(of.Object)...)
	}
	if !s.Asked {
		return list
	}

	list = slices.Concat(list, setAside(s, v), limitedHistory(s, v), ofPasswords(v))
	for _, f := range ofUnprotected(of) {
		f.Layer = finding.Evidence // so that the object's own notices come first
		list = append(list, f)
	}
	return list
}

// undeclared returns the volumes that an object has beside those of its spec, such as that of an image's VOLUME. Only `why` looks
// for them, since that takes a pass over the namespace.
func undeclared(s *lifecycle.Scene, user api.Key, declared []api.Key) (list []lifecycle.Subject) {
	if !s.Asked {
		return nil
	}

	for _, o := range s.In(table.Name, user.Namespace) {
		isOwn := o.Fields.Bool(FieldImplicit) && fields.VolumeSpec(o.Fields).Owner() == user.String() // also while it has no pods
		isUsed := slices.ContainsFunc(s.Cluster.Users(o.Key), func(u *lifecycle.Object) bool { return u.Key == user })
		if v, ok := s.See(o.Key); ok && (isOwn || isUsed) && !slices.Contains(declared, o.Key) {
			list = append(list, v)
		}
	}
	return list
}

// leftBehind reports a volume that an object's spec no longer declares under its name, if the object has got a new one since.
// needs are its volumes now.
func leftBehind(s *lifecycle.Scene, user *lifecycle.Object, needs []api.Key) []finding.Finding {
	names := fields.PodSpec(user.Fields).Volumes().Keys()
	if len(names) == 0 || fields.PodSpec(user.Fields).Parent().HasObject() {
		return nil
	}

	const sameEdit = 5 * time.Second // between the changes of one change set
	_, dropped := s.Edited(user.Key, "spec.volumes")
	if dropped.IsZero() {
		return nil
	}

	for _, old := range s.In(table.Name, user.Key.Namespace) {
		declared := func(name string) bool { return strings.HasSuffix(old.Key.Name, "-"+name) }
		owner := fields.VolumeSpec(old.Fields).Owner()
		if owner != user.Key.String() || slices.ContainsFunc(names, declared) || len(s.Cluster.Users(old.Key)) > 0 {
			continue
		}

		before, _ := s.Edited(old.Key)
		for _, key := range needs {
			created, _ := s.Edited(key)
			if !created.After(before) || created.Sub(dropped).Abs() > sameEdit {
				continue
			}
			f := finding.Finding{
				Code: dataLeft, Severity: finding.Notice, Since: created,
				Sentence: fmt.Sprintf("%s began empty; the earlier data of %s is in %s, which nothing uses", key, user.Key, old.Key),
				Remedy: finding.Run("To continue with that data, give the volume its old name in the spec. Otherwise delete it with %s.",
					"peer delete "+old.Key.String()),
			}
			if s.Now.Sub(created) < Kept {
				f.Severity = finding.Warning
			}
			return []finding.Finding{f}
		}
	}
	return nil
}

func cause(s *lifecycle.Scene, pods Pods, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	o := of.Object
	if step.Step == StepCopy || step.Step == stepSpread {
		f.Root = copiesRoot(o.Key)
	}
	if refined, ok := syncCause(s, of, step, f); ok {
		return refined
	}

	switch {
	case of.Eval.Silent != "":
		more, remedy := whileSilent(s, pods, of)
		f.Sentence, f.Remedy = f.Sentence+"; "+more, remedy
	case step.Code == api.DiskFull:
		f.Sentence = fmt.Sprintf("%s: %s on %s: %s", o.Key, step.Step, step.Machine, step.Message)
		f.Remedy = finding.Advise("Free some space, lower the size, or choose another machine with `peer volume move`. " +
			"`peer volume ls` lists snapshots and other data that you could discard.")
	case step.Code == api.VolumeLost && fields.VolumeStatus(o.Status()).HasSilent():
		f.Remedy = finding.Advise("Bring %s back, if you can. Otherwise continue from a backup with `peer volume restore`.", Of(o).Claim.Machine)
	case step.Code == api.VolumeLost && step.Step == StepHold && Of(o).Request.From == "" && !fields.VolumeStatus(o.Status()).HasLost():
		f.Sentence = fmt.Sprintf("%s must be restored, unless a disk of %s is not mounted; %s", o.Key, step.Machine, step.Message)
	case step.Code == api.VolumeUnplaced:
		f.Sentence += lastRefusal(o)
		if step.Step == stepSpread {
			f.Remedy = finding.Advise("A copy must be where the volume's pods could run. Add or resume a machine that suits them, " +
				"ask for less in their spec, or lower the volume's copies.")
		}
	case step.Code == api.BackupFailed:
		f.Remedy = finding.Run("Fix what the message names, or else check the target and the secret. Then run %s.",
			"peer volume backup "+o.Key.String())
	case step.Code == api.VolumeFull:
		f.Sentence = fmt.Sprintf("%s on %s: %s", o.Key, step.Machine, step.Message)
	case step.Step == StepHold && step.State == lifecycle.StateRunning && fields.VolumeStatus(o.Status()).HasSilent():
		f.Sentence = fmt.Sprintf("%s is failing over to the copy on %s, and waits for the lease of %s to expire",
			o.Key, step.Machine, Of(o).Claim.Machine)
		f.Remedy = finding.Remedy{}
	}
	return f
}

// whileSilent says what happens to a volume whose machine is silent. If it is to fail over, it names the first unmet condition.
func whileSilent(s *lifecycle.Scene, pods Pods, of lifecycle.Subject) (string, finding.Remedy) {
	v, home := Of(of.Object), of.Eval.Silent
	if _, pending := v.Restoring(); pending {
		return "a rollback with data waits for that machine, so it does not fail over",
			finding.Run("Bring "+home+" back. To give up the rollback, and keep the newer data, run %s.", "peer volume cancel "+v.Key.String())
	}
	if r := of.Object.Results[stepSchedule]; r.Code == api.VolumeUnplaced && v.Claim.Leased {
		return r.Message, finding.ForCode(r.Code)
	}
	if v.Claim.Sync && len(failoverCandidates(s.Cluster, v)) == 0 {
		return "it waits, since no copy is in sync", finding.Advise("Bring %s back. If it is lost and switched off, %s", home, recoverAnyway)
	}
	if !v.Claim.Leased || !v.status().HasCopied() {
		return "its data is there", finding.Advise("Bring the machine back. If it is lost and switched off, continue from a copy with " +
			"`peer volume recover`, or from a backup with `peer volume restore`.")
	}

	g, back := groupOf(s.Cluster, pods, of.Object), finding.Advise("Wait, or bring %s back.", home)
	for _, other := range g.volumes {
		if why := unfitCopies(s.Cluster, other); why != "" && other.Home() == home {
			return "it waits, since " + why, finding.Advise("Bring %s back. If it is lost, "+
				"continue with `peer volume recover` from a copy that `peer volume ls` shows, or with `peer volume restore`.", home)
		}
		if other.Home() == home && g.standby(other) == "" {
			return fmt.Sprintf("it does not fail over, since no reachable machine has a copy of %s to fail over to", other.Key),
				finding.Run("Bring back "+home+", or a machine with a copy; %s lists them.", "peer volume ls")
		}
	}
	for _, other := range g.volumes {
		if why, remedy := PeerWait(s, other); other.Home() == home && why != "" {
			return why, remedy
		}
	}
	for _, other := range g.volumes {
		if grace := other.grace(); s.Now.Sub(of.Eval.SilentSince) < grace {
			return fmt.Sprintf("it fails over after its grace of %s, if a majority of the voters agrees", grace), back
		}
	}
	if s.Cluster.Member(home).Reprieved {
		return "a majority of the voters has just returned, so it fails over unless its machine reconnects soon", back
	}
	if agree, voters := s.Votes(home); agree <= voters/2 {
		return fmt.Sprintf("it fails over when a majority of the voters agrees, and only %d of %d do", agree, voters),
			finding.ForCode(api.NoMajority)
	}
	for _, u := range g.mounters {
		if u.Unguarded && u.Runs == home {
			return fmt.Sprintf("it does not fail over, since %s has not restarted since failover was turned on, and may still write", u.Pod.Key),
				finding.Advise("Bring %s back. If it is permanently off, continue from a copy with `peer volume recover`.", home)
		}
	}
	return "it fails over to the copy on " + g.standby(v), finding.Remedy{}
}
