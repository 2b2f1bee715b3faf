package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/internal/progress"
)

// Installer makes hosts members of a cluster.
type Installer struct {
	// Name is the machine's name. Default: its host name. Replace is the name of a silent machine that it replaces.
	Name, Replace string
	// Member gives the new machines the rank member. They don't become hosts of the context, since they take no changes.
	Member bool
	// SkipChecks adds a host although `peer doctor` finds problems there.
	SkipChecks bool
	// Fix, if set, is asked whether `peer doctor --fix` may run these commands on a host, to open its firewall.
	Fix func(h Host, commands string) bool
	// Backup, if set, holds the cluster that Create restores. It is not encrypted.
	Backup io.Reader
	// Confirmed restores the backup although an old machine answers. Otherwise Create fails with the code Unconfirmed then.
	Confirmed bool
	// Programs holds programs for Linux by architecture, as in GOARCH. A host that lacks the program gets the one that fits.
	// If Programs is empty, it gets the running program.
	Programs map[string][]byte
	// Say reports progress. Required.
	Say func(format string, args ...any)

	hosts []Host
	flags []string // of `peer up`
	known []Host   // machines of the cluster, from its context
}

// Parse sets the hosts. The arguments from index dash on are flags of `peer up`, unless dash is negative.
func (in *Installer) Parse(args []string, dash int) (err error) {
	if dash >= 0 {
		args, in.flags = args[:dash], args[dash:]
	}
	switch {
	case len(args) == 0:
		return errors.New("name a machine, as in root@192.0.2.7")
	case len(args) > 1 && in.Name+in.Replace != "":
		return errors.New("--name and --replace apply to one machine; add the machines one by one")
	case slices.ContainsFunc(in.flags, func(f string) bool { return !strings.HasPrefix(f, "--") }):
		return errors.New("write the flags after -- as --FLAG=VALUE")
	case in.Name != "":
		in.flags = append(in.flags, "--name="+in.Name)
	}
	in.hosts, err = parseHosts(args...)
	return err
}

// Create creates a cluster on the first host and adds the others. It saves them as the current context.
func (in Installer) Create(ctx context.Context, all *Contexts, name string) error {
	if in.Member {
		return errors.New("a new cluster needs a manager; add the first machine without --member")
	}
	if err := all.checkNew(name); err != nil {
		return fmt.Errorf("%w (--new NAME)", err)
	}
	ctx, end, err := shareLogins(ctx)
	if err != nil {
		return err
	}
	defer end()

	if err := in.begin(ctx, in.hosts[0]); err != nil {
		return err
	}
	if err := all.Add(ctx, name, []string{string(in.hosts[0])}); err != nil {
		return err
	}
	if err := all.Save(); err != nil {
		return err
	}
	in.Say("Your commands now go to this cluster, as context %s.", name)
	in.hosts = in.hosts[1:]
	return in.Add(ctx, all, name, all.Named[name].Client(func(error) {}))
}

// Add adds the hosts to the cluster of a peer, and to the context of that name, if there is one.
func (in Installer) Add(ctx context.Context, all *Contexts, name string, peer *client.Client) error {
	ctx, end, err := shareLogins(ctx)
	if err != nil {
		return err
	}
	defer end()

	for _, h := range in.hosts {
		in.known = all.Named[name].Hosts
		if err := in.join(ctx, h, peer); err != nil {
			return err
		}
		if c, ok := all.Named[name]; ok && !in.Member && c.Login == "" && !slices.Contains(c.Hosts, h) {
			c.Hosts = append(c.Hosts, h)
			all.Named[name] = c
			if err := all.Save(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (in Installer) begin(ctx context.Context, h Host) error {
	if _, err := h.machines(ctx); err == nil && in.Backup != nil {
		return fmt.Errorf("%s belongs to a cluster; restore on another machine, or run `peer leave --purge` there first", h)
	} else if err == nil {
		in.Say("%s: is in a cluster already", h)
		return nil
	}
	said, err := "creating a cluster", in.prepare(ctx, h, 0)
	if err == nil && in.Backup != nil {
		said, err = in.restore(ctx, h)
	}
	if err != nil {
		return err
	}
	in.Say("%s: %s", h, strings.TrimSpace(said))
	return in.start(ctx, h)
}

func (in Installer) join(ctx context.Context, h Host, peer *client.Client) error {
	ours, err := peer.Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil {
		return err
	}
	ahead := time.Until(time.UnixMilli(ours.GetView().GetTimeMs()))
	if theirs, err := h.machines(ctx); err == nil {
		if !slices.ContainsFunc(ours.GetMachines(), func(m *apiv1.MachineInfo) bool { return m.GetId() == theirs.Self().GetId() }) {
			return fmt.Errorf("%s belongs to another cluster; run `peer leave --purge` there first", h)
		}
		if in.Member && !theirs.Self().IsMember() {
			return fmt.Errorf("%s is a manager of the cluster already; run `peer machine demote %s`", h, theirs.Self().GetName())
		}
		in.Say("%s: is in the cluster already, as %s", h, theirs.Self().GetName())
		return nil
	}
	if err := in.prepare(ctx, h, ahead); err != nil {
		return err
	}
	req := &apiv1.InviteRequest{TtlMs: (10 * time.Minute).Milliseconds(), Note: "for " + string(h), Member: in.Member}
	invited, err := client.InviteMachine(ctx, peer, req)
	if err != nil {
		return err
	}
	in.Say("%s: joining", h)
	err = in.redeem(ctx, h, invited.GetToken())
	if joinCodeOf(err) == api.MachineUnreachable {
		err = in.joinAcrossNAT(ctx, h, peer, req, err)
	}
	// An interrupted run may have joined.
	if err != nil && joinCodeOf(err) != api.AlreadyExists+" "+ours.GetCluster() {
		return err
	}
	return in.start(ctx, h)
}

// redeem runs `peer join` on a host, with further arguments.
func (in Installer) redeem(ctx context.Context, h Host, token string, args ...string) error {
	script := "PEER_JOIN_CODE=1 peer join --no-run --token -" + quote("--replace="+in.Replace) + in.homeFlags() + quote(args...)
	out, err := h.run(ctx, strings.NewReader(token), script) // other users can read arguments
	return withJoinCode(out, err)
}

const (
	// factsScript prints one line for prepare.
	factsScript = `has() { for p; do command -v $p >/dev/null || { echo false; return; }; done; echo true; }
echo "facts: $(uname -m) $(date +%%s) $(has systemctl) $(has %s) $(has %s) $(has peer)"`
	// programScript takes the program's size, since a connection that breaks only ends the input.
	programScript = `cd /usr/local/bin; cat >peer.new; [ $(wc -c <peer.new) = %d ]; chmod 755 peer.new; sync peer.new; mv peer.new peer`
)

// maxSkew is how much a new machine's clock may be wrong.
const maxSkew = time.Minute

// prepare installs what the host lacks, and checks it. ahead is how far the cluster's clock is ahead of ours.
func (in Installer) prepare(ctx context.Context, h Host, ahead time.Duration) error {
	out, err := h.run(ctx, nil, fmt.Sprintf(factsScript, programsOf(claims.Depends), programsOf(claims.Recommends)))
	if err != nil {
		return err
	}
	var arch string
	var clock int64
	var systemd, required, recommended, installed bool
	_, facts, _ := strings.Cut(out, "facts:")
	if _, err := fmt.Sscan(facts, &arch, &clock, &systemd, &required, &recommended, &installed); err != nil {
		return fmt.Errorf("%s: unexpected output of the shell: %q", h, out)
	}
	switch skew := (time.Until(time.Unix(clock, 0)) - ahead).Abs(); {
	case !systemd:
		return fmt.Errorf("%s has no systemd; use `peer invite`, and run `peer up` with its own service manager", h)
	case skew > maxSkew && !in.SkipChecks:
		return fmt.Errorf("%s: its clock is wrong by %s; set it, for example with `timedatectl set-ntp true`", h, skew.Round(time.Second))
	}

	var program []byte
	if !installed {
		program, err = in.programFor(h, arch, runtime.GOOS)
		if err != nil {
			return err
		}
	}
	if !required {
		in.Say("%s: installing containerd and the network's tools", h)
		if _, err := h.run(ctx, nil, installScript(claims.Depends)); err != nil {
			return err
		}
	}
	if !recommended {
		in.Say("%s: installing the tools for volumes, backups and further machines", h)
		if _, err := h.run(ctx, nil, installScript(claims.Recommends)); err != nil {
			in.Say("%v; the machine is added without them", err)
		}
	}
	if !installed {
		in.Say("%s: copying the program", h)
		_, err = h.run(ctx, progress.Reader(ctx, "sending the program", bytes.NewReader(program)), fmt.Sprintf(programScript, len(program)))
	}
	if err != nil || in.SkipChecks {
		return err
	}
	return in.check(ctx, h)
}

// check fails if `peer doctor` finds problems on the host that Fix doesn't get rid of.
func (in Installer) check(ctx context.Context, h Host) error {
	out, err := h.run(ctx, nil, "peer doctor")
	if err == nil || out == "" {
		return err
	}
	advice := "Fix them and run this command again"
	if commands := h.fixes(ctx); commands != "" && in.Fix != nil && in.Fix(h, commands) {
		in.Say("%s: opening the firewall", h)
		if out, err = h.run(ctx, nil, "peer doctor --fix --yes"); err == nil || out == "" {
			return err
		}
	} else if commands != "" {
		advice = "Run this command again with --fix, which opens the firewall"
	}
	return fmt.Errorf("%s was not added, because it has these problems:\n%s%s, or use --skip-checks", h, out, advice)
}

// fixes returns the commands that `peer doctor --fix` would run on the host, one per line, or "".
func (h Host) fixes(ctx context.Context) (commands string) {
	const mark = "findings:"                                        // a login script may print text before it
	out, _ := h.run(ctx, nil, "echo "+mark+"; peer doctor -o json") // fails, since there are findings
	_, out, _ = strings.Cut(out, mark)
	var got apiv1.DoctorResponse
	if (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal([]byte(out), &got) != nil {
		return ""
	}
	return strings.Join(client.Fixes(&got), "\n")
}

// programFor returns the program for a host whose `uname -m` prints machine. goos is the system of the running program.
func (in Installer) programFor(h Host, machine, goos string) ([]byte, error) {
	arch := cmp.Or(map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[machine], machine)
	advice := "name a release for it with --release starling_VERSION_linux_" + arch + ".tar.gz"

	switch {
	case in.Programs[arch] != nil:
		return in.Programs[arch], nil
	case len(in.Programs) > 0:
		return nil, fmt.Errorf("%s is an %s machine, but the releases are for others; %s", h, machine, advice)
	case goos != "linux":
		return nil, fmt.Errorf("%s needs the program for Linux, but this one is for %s; %s", h, goos, advice)
	case arch != runtime.GOARCH:
		return nil, fmt.Errorf("%s is an %s machine, but this program is for %s; install the right package there first, or %s",
			h, machine, runtime.GOARCH, advice)
	}
	return os.ReadFile("/proc/self/exe")
}

// start starts the service, waits until the machine works, and reports the problems that remain.
func (in Installer) start(ctx context.Context, h Host) error {
	if _, err := h.run(ctx, nil, "peer install --"+quote(in.flags...)); err != nil {
		return err
	}
	peer := Context{Hosts: []Host{h}}.Client(nil)
	defer peer.Close()
	got, err := peer.Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil {
		return err
	}
	name := got.Self().GetName()
	if out, err := h.run(ctx, nil, "peer wait --for converged --timeout 2m"+quote("machine/"+name)); err != nil {
		return errors.Join(err, errors.New(out))
	}
	problems, err := lastingProblems(ctx, func() (*apiv1.WhyResponse, error) {
		return peer.Why(ctx, &apiv1.WhyRequest{Key: &apiv1.Key{Kind: "Machine", Name: name}})
	})
	for _, f := range problems {
		if in.Backup != nil && f.GetCode() == api.NoMajority {
			continue // the restore has reset it, which takes a minute
		}
		in.Say("%s: %s", h, strings.TrimSpace(f.GetSentence()+". "+f.GetFix()))
	}
	in.Say("%s: runs as machine %s", h, name)
	return err
}
