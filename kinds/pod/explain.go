package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

var retiredDocs = slices.Concat(
	finding.Retired("See `DataWithoutVolume` and `VolumeUnused`.", "DatabaseWithoutVolume"),
	finding.Retired("See `ErrorsInOutput` and `ErrorInLogFile`.", "LastComplaint", "LogsToFile", "OutputBuffered"),
	finding.Retired("`why` names the last edit of a config or secret.", "PasswordChanged", "ValueForInit"),
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), findingDocs, retiredDocs,
			staleDocs, exitDocs, sleepDocs, loopbackDocs),
		Findings: findings, Supports: requirements, Cause: cause, Phase: phase,
		Describe: func(s *lifecycle.Scene, of lifecycle.Subject) []string {
			if !reported(of.Object).Running() {
				return nil
			}
			return Describe(s, of.Object.Fields, []*lifecycle.Object{of.Object})
		},
	}
}

func phase(of lifecycle.Subject) string {
	if of.Eval.Verdict == lifecycle.Converged {
		if _, code := FailedExit(of.Object.Results["container"].Outputs); code != 0 {
			return fmt.Sprintf("ended with %d", code)
		}
		if ended, running := mainContainers(of.Object); len(ended) > 0 && len(running) > 0 {
			return "partly ended"
		}
		if running, _ := of.Object.Field("status.running"); running == "false" && of.Eval.Goal != api.TargetStopped {
			return "completed"
		}
		return ""
	}

	trouble := of.Eval.Trouble()
	if trouble.State == lifecycle.StateBlocked && trouble.Code == api.ContainerExited {
		_, code := FailedExit(of.Object.Status())
		return fmt.Sprintf("ended with %d", code)
	}
	return ""
}

// cause implements [lifecycle.Explainer.Cause].
func cause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	o := of.Object
	switch {
	case of.Eval.Silent != "":
		f = whileSilent(s, of, f)
		if reason, known := s.Silence(of.Eval.Silent); known {
			f.Remedy = reason.Remedy
		}
		return f
	case step.Step == "schedule" && step.Code == api.ObjectNotUp:
		f.Remedy = finding.Advise("Wait. If that machine is lost permanently, remove it with `peer machine remove`.")
		return f
	case step.State == lifecycle.StateUndoing:
		return whileUndoing(s, o, step, f)
	case awaitsOldContainers(s, of, step):
		return withLastLine(s, o, whileStopping(o, step, f))
	case step.Step == api.TargetReady && step.State == lifecycle.StateRunning:
		return afterEarlierAttempts(s, o, f)
	case step.State == lifecycle.StateBlocked && step.Code == api.ContainerExited:
		name, _ := FailedExit(o.Status())
		f.Sentence = fmt.Sprintf("%s: %s", o.Key, step.Message)
		f.Remedy = finding.Run("%s shows its output, and `peer restart "+o.Key.String()+"` runs it again.",
			fmt.Sprintf("peer logs %s -c %s", o.Key, name))
		if code, _ := Killed(o.Status()); code == api.OutOfMemory {
			f.Remedy, f.Symptom = finding.ForCode(code), 0 // the cause is known
			f.Remedy.Text += memoryLimits(o.Fields)
		}
		return f
	}
	return causeByCode(s, o, step, f)
}

// causeByCode refines the explanation of a step by its error code.
func causeByCode(s *lifecycle.Scene, o *lifecycle.Object, step lifecycle.StepState, f finding.Finding) finding.Finding {
	switch step.Code {
	case api.NoMachineFits, api.NoMemoryCgroup:
		hasHome := derivedOf[forSchedule](o).Home.Machine.Present
		if refusals, fits := refusalsOf(s.Cluster, o); !fits && !hasHome {
			f.Remedy = makeRoom(refusals)
		} else if step.Code == api.NoMachineFits && hasHome {
			f.Remedy = finding.Advise("%s.", crowdedRemedy)
		}
	case api.NoMachineAllowed:
		f.Remedy = allowMachines(s.Cluster, o)
	case api.ContainerExited, api.LivenessFailed:
		f.Remedy = afterCrash(o, step.Code)
	case api.OutOfMemory:
		f.Remedy.Text += memoryLimits(o.Fields)
	case api.StepFailed:
		if step.Step != "container" {
			break
		}
		f.Because = firstHeldUp(s, volumeKeys(o))
		f.Remedy = finding.Run("If the message names a user, a program or a path, correct it in the image, or in the spec with %s. "+
			"A mounted script must be listed in the mount's executable. Otherwise run `peer doctor` on the pod's machine.",
			"peer edit "+Owner(o))
	case api.ReadinessFailed:
		f.Remedy = afterProbe(o, ProbeReadiness, "peer logs "+o.Key.String())
	case api.VolumesElsewhere:
		if home := text(string(derivedOf[forSchedule](o).Home.Machine.Value)); home != "" && s.Cluster.Member(home).Alive {
			f.Remedy = besideVolumes(s, o)
		} else {
			f.Because = firstHeldUp(s, volumeKeys(o))
		}
	case api.ObjectMissing, api.ObjectNotUp:
		f.Because, _ = s.Parse(WaitsFor(o.Status()))
		if meant, ok := sibling(o.Key, WaitsFor(o.Status()), f.Because); ok && firstMissing(s, []api.Key{meant}) != meant {
			f.Remedy = finding.Advise("%s is in the namespace default. If you mean %s, write that in full.", f.Because, meant)
		} else if other, ok := s.Cluster.Object(f.Because); ok && fields.JobSpec(other.Fields).Manual() {
			f.Remedy = finding.Run("That job runs only when a person starts it, with %s.", "peer job run "+f.Because.String())
		}
	case api.ValueMissing:
		f = withPresentValues(s, o, f)
		f.Because = firstMissing(s, sources(o))
	case api.TimedOut:
		if step.Step == "storage" {
			f.Because = firstHeldUp(s, volumeKeys(o))
		}
	case api.VolumeConverting:
		f.Because = firstHeldUp(s, volumeKeys(o))
	case api.VolumeMissing:
		f.Because = firstMissing(s, volumeKeys(o))
		f = withSimilarVolumes(s, f)
	case api.ImageNotFound:
		if remedy, ok := forLostDigest(o, step.Message); ok {
			f.Remedy = remedy
		}
		f = withSilentHolders(s, o, f)
	}
	return f
}

// memoryLimits returns a sentence with the memory limits of a pod's containers after a space, or "" if they have none.
func memoryLimits(spec api.Fields) string {
	var limits []string
	for name, c := range containersOf(spec).All() {
		if limit := c.Resources().Memory(); limit > 0 {
			limits = append(limits, fmt.Sprintf("%s for %s", api.FormatBytes(limit), name))
		}
	}
	if len(limits) == 0 {
		return ""
	}
	return " The limit is " + finding.List(limits) + "."
}

// volumesMayFailOver reports whether one machine may inherit all volumes of a pod.
func volumesMayFailOver(c lifecycle.Cluster, o *lifecycle.Object) bool {
	keys := volumeKeys(o)
	return slices.ContainsFunc(c.Objects("Machine"), func(m *lifecycle.Object) bool {
		for _, key := range keys {
			if v, ok := c.Object(key); !ok || !volume.MayInherit(c, v, m.Key.Name) {
				return false
			}
		}
		return true
	})
}

// whileSilent adds what happens to a pod whose machine is silent.
func whileSilent(s *lifecycle.Scene, of lifecycle.Subject, f finding.Finding) finding.Finding {
	spec, machine := of.Object.Fields, of.Eval.Silent
	grace := fields.PodSpec(spec).Grace()
	agree, voters := s.Votes(machine)

	switch {
	case HasVolumes(spec) && volumesMayFailOver(s.Cluster, of.Object):
		return followingVolumes(s, of, f)
	case HasVolumes(spec):
		f.Sentence += "; it stays with its volumes"
		f.Remedy = finding.Advise("Bring %s back. If it is lost, `peer why` of a volume says how to continue.", machine)
	case WaitsForMachine(spec):
		f.Sentence += "; it waits for its machine"
		f.Remedy = finding.Advise("Bring the machine back. If it is permanently lost, `peer machine remove %s` removes it, "+
			"and its pods run elsewhere.", machine)
	case s.Now.Sub(of.Eval.SilentSince) < grace:
		f.Sentence += fmt.Sprintf("; it will be replaced after %s of silence, if a majority of the voters agrees and another machine fits", grace)
	case s.Cluster.Member(machine).Reprieved:
		f.Sentence += "; a majority of the voters has just returned, so it will be replaced unless that machine reconnects soon"
		f.Remedy = finding.Remedy{}
	case agree <= voters/2:
		f.Sentence += fmt.Sprintf("; only %d of %d voters agree that it is silent, and moving its pods needs a majority", agree, voters)
		f.Remedy = finding.ForCode(api.NoMajority)
	case fields.PodSpec(spec).OnLoss() == LossFailover:
		f.Sentence, f.Remedy = f.Sentence+"; it will run elsewhere as soon as its lease there expires", finding.Remedy{}
	default:
		f.Sentence, f.Remedy = f.Sentence+"; it is being replaced", finding.Remedy{}
	}
	return f
}

// followingVolumes explains the wait of a pod whose machine is silent, and whose volumes may fail over.
func followingVolumes(s *lifecycle.Scene, of lifecycle.Subject, f finding.Finding) finding.Finding {
	for _, key := range volumeKeys(of.Object) {
		o, exists := s.Cluster.Object(key)
		if !exists {
			continue
		}
		if clause, remedy := volume.PeerWait(s, volume.In(s.Cluster, o)); clause != "" {
			f.Sentence, f.Remedy = f.Sentence+"; "+clause, remedy
			return f
		}
	}

	f.Sentence += "; it will follow its volumes if they fail over after their grace"
	f.Remedy = finding.Advise("Wait, or bring %s back. `peer why` of a volume says what its failover waits for.", of.Eval.Silent)
	return f
}

// besideVolumes returns the remedy for a pod that does not fit the machine of its volumes.
func besideVolumes(s *lifecycle.Scene, o *lifecycle.Object) finding.Remedy {
	switch refusals, fits := refusalsOf(s.Cluster, o); {
	case onlyBarred(refusals):
		return allowMachines(s.Cluster, o)
	case !fits:
		return makeRoom(refusals)
	}
	return finding.Run("Wait: the volumes move to a machine that fits all their pods, if there is one. %s shows the progress.",
		"peer volume ls")
}

// withSilentHolders adds that a missing image may be on machines that could not be asked for it, or that all were asked.
func withSilentHolders(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	var silent []string
	machines := s.Cluster.Objects("Machine")
	for _, machine := range machines {
		if m := s.Cluster.Member(machine.Key.Name); !m.Alive && !m.Removed {
			silent = append(silent, machine.Key.Name)
		}
	}

	fromRegistry := slices.ContainsFunc(containersOf(o.Fields).Keys(), func(name string) bool {
		return !strings.HasPrefix(containersOf(o.Fields).Get(name).Image(), "localhost/")
	})
	if len(silent) == 0 && len(machines) > 1 && !fromRegistry {
		f.Remedy.Text = "No other machine has that image either. " + f.Remedy.Text
	}
	if len(silent) > 0 {
		names := strings.Join(silent, " and ")
		f.Sentence += fmt.Sprintf("; the image may be on %s, which can't be reached", names)
		f.Remedy = finding.Advise("Bring %s back if the image was loaded there. %s", names, f.Remedy.Text)
	}
	return f
}

// sources returns the configs and secrets that a pod uses.
func sources(o *lifecycle.Object) []api.Key { return Sources(o.Key.Namespace, o.Fields) }

func volumeKeys(o *lifecycle.Object) (keys []api.Key) {
	for _, need := range Volumes(o.Key, o.Fields) {
		keys = append(keys, need.Key)
	}
	return keys
}

// firstMissing returns the first key without a live object, or zero.
func firstMissing(s *lifecycle.Scene, keys []api.Key) api.Key {
	i := slices.IndexFunc(keys, func(key api.Key) bool {
		o, ok := s.Cluster.Object(key)
		return !ok || o.Deleted
	})
	if i < 0 {
		return api.Key{}
	}
	return keys[i]
}
