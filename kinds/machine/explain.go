package machine

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// PacketLoss is the code of the finding that follows from the probes between machines.
const PacketLoss = "PacketLoss"

// ProcessorsBusy is the code of the evidence with which a machine says what keeps all its processors busy.
const ProcessorsBusy = "ProcessorsBusy"

// The codes of the findings about the ways in which a machine reaches others.
const (
	LinkCarried       = "LinkCarried"
	LinkOneWay        = "LinkOneWay"
	LinkWithoutUDP    = "LinkWithoutUDP"
	LinkWithoutTunnel = "LinkWithoutTunnel"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), []finding.Doc{
			{Code: api.ClockSkew, Means: "The machine's clock is more than 30 seconds from those of most machines."},
			{Code: api.DiskFailed, Means: "The machine can't write, so it has withdrawn from the cluster."},
			{Code: api.DiskFull, Means: "A disk of the machine is nearly full, so it takes no new pods."},
			{Code: api.NoMajority, Means: "The machine reaches too few voters to start jobs and pods with onLoss: failover, " +
				"or to replace pods of silent machines."},
			{Code: peerTooOld, Means: "The machine's peer is older than the release before this one."},
			{Code: api.RuntimeUnavailable, Means: "containerd does not answer. Containers go on running, but none can start or stop."},
			{Code: upgradePaused, Means: "An upgrade is unfinished: it was paused, has failed, or has stood still for an hour. " +
				"Unless other machines are being upgraded, it is a warning for the first of the machines that still run the old version."},
		}, finding.Retired("A machine that sends in clear by accident has the exemption plain-links.", "LinkUnencrypted")),
		Findings: versionFindings, Cause: cause, Describe: describe,
		Phase: func(of lifecycle.Subject) string {
			if of.Eval.Goal == api.TargetDrained && of.Eval.Verdict != lifecycle.Converged {
				return "draining"
			}
			return ""
		},
	}
}

// cause explains a drain that waits for an object whose own steps are done, and the silence of a drained machine.
func cause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	if o := of.Object; of.Eval.Silent != "" && of.Eval.Goal == api.TargetDrained && s.Cluster.Placed(o.Key.Name, o.Key) == 0 {
		f.Sentence += "; it is drained"
		f.Remedy = finding.Run("When it is back, let it take pods again with %s.", "peer machine resume "+o.Key.Name)
		return f
	}

	if step.Step == stepUnlisted && step.Message != "" && of.Eval.Silent == "" {
		f.Sentence = fmt.Sprintf("%s: the drain waits, since %s", of.Object.Key, step.Message)
		advice := "Wait, or go on at once with %s."
		if step.Code == api.RecordsRemain {
			advice = "Ask `peer why` about that site, or go on regardless with %s."
		}
		f.Remedy = finding.Run(advice, "peer machine drain --ignore-dns "+of.Object.Key.Name)
		return f
	}

	if step.Step == api.TargetDrained && step.For == "" && step.Message != "" {
		f.Sentence = fmt.Sprintf("%s: %s", of.Object.Key, step.Message)
		f.Remedy = finding.Advise("Wait. An address of a pool moves when its transfers have ended, or after two minutes.")
		return f
	}

	key, err := s.Parse(step.For)
	if err != nil || step.Step != api.TargetDrained || of.Eval.Silent != "" || key.Kind == table.Name {
		return f
	}

	f.Sentence = fmt.Sprintf("%s: %s; the drain waits for %s", of.Object.Key, step.Message, key)
	if o, ok := s.Cluster.Object(key); ok && !s.Hidden(key) && pod.StartedOnce(o) {
		f.Sentence += ", since the pod of a job is not moved once it has started"
		f.Remedy = finding.Run("Wait for its end, or end the run with %s.", "peer job cancel "+pod.Owner(o))
	} else if ok && !s.Hidden(key) {
		if needed, _ := (pod.Pods{}).Turn(s.Cluster, o); needed {
			f.Sentence += fmt.Sprintf(", which moves within the bounds of %s", pod.Owner(o))
			f.Remedy = finding.Run("Wait. %s shows the progress.", "peer why "+pod.Owner(o))
		}
	}
	return f
}

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) []string {
	o := of.Object
	clauses := []string{"its labels: " + cmp.Or(finding.List(backend.Pairs(o.Fields.Map("spec.labels"))), "none")}
	if s.Cluster.Member(o.Key.Name).Untrusted {
		clauses = append(clauses, "it has the rank member")
	}

	if of.Eval.Goal != api.TargetDrained && s.Cluster.Placed(o.Key.Name, o.Key) == 0 {
		clauses = append(clauses, "it has no pods, and running ones don't move by themselves (`peer machine balance` spreads replicas)")
	}
	return append(clauses, "its port for metrics is open to "+cmp.Or(finding.List(o.Fields.Strings("spec.metrics.allow")), "nobody"))
}
