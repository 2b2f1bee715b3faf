//go:build system

package cli

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

var (
	uploads     = volume.Key("shop", "uploads")
	shopVolumes = []api.Key{uploads, volume.Key("shop", "db-0-data")}
	shopSecrets = []api.Key{secret.Key("shop", "backup"), secret.Key("shop", "app")}
)

// shopSpecs takes the directory of the backups, how many of them and of the snapshots are kept, and the program's argument.
const shopSpecs = `
{kind: Secret, name: app, namespace: shop, spec: {generate: {password: 16}}}
---
{kind: Volume, name: uploads, namespace: shop, spec: {snapshots: {keep: %[2]d}, backup: {to: %[1]s, secret: backup, keep: {last: %[2]d}}}}
---
{kind: Deployment, name: db, namespace: shop, spec: {volumes: {data: {snapshots: {keep: %[2]d}}}, containers: {app: {
  image: "app:1", args: [%[3]s], mounts: {data: {path: /data}, uploads: {path: /uploads, volume: uploads}}}}}}
`

// The contents of the file "state" in the data that each volume has at the start, and in the older of two backups.
var pasts = []string{"set aside", "snapshot", "present"}

const backedUp = "backed up"

// shop is a project with volumes, snapshots, data that was set aside, secrets, and backups from last week.
type shop struct {
	*realPeer
	files  map[string]string // paths, by their words in a move
	backup string            // the ID of the older one
	// secrets has the values at the start, and changes the number of each secret's changes up to then.
	secrets map[api.Key]map[string]string
	changes map[api.Key]int
}

func newShop(p *realPeer) *shop {
	s := &shop{realPeer: p, files: map[string]string{}, secrets: map[api.Key]map[string]string{}, changes: map[api.Key]int{}}
	dir, backups := p.t.TempDir(), p.t.TempDir()
	for word, text := range map[string]string{
		"FIRST": fmt.Sprintf(shopSpecs, backups, 2, "first"), "SPECS": fmt.Sprintf(shopSpecs, backups, 2, "second"),
		"STINGY":  fmt.Sprintf(shopSpecs, backups, 1, "third"),
		"SIZED":   strings.Replace(fmt.Sprintf(shopSpecs, backups, 2, "second"), "backup: {", "size: 64Mi, backup: {", 1),
		"COMPOSE": `{name: shop, services: {web: {image: "app:1", volumes: ["uploads:/uploads"]}}, volumes: {uploads: {}}}`,
	} {
		s.files[word] = filepath.Join(dir, word+".yaml")
		noError(p.t, os.WriteFile(s.files[word], []byte(text), 0o600))
	}

	s.must("apply", "-f", s.files["FIRST"])
	s.must("secret", "generate", "shop/app", "token")
	noError(p.t, p.rig.AtRest(p.t.Context()))
	s.write(backedUp)
	s.backup = s.backUpAt(backups, time.Now().AddDate(0, 0, -7))
	s.write(pasts[0])
	s.backUpAt(backups, time.Now().AddDate(0, 0, -6))
	for _, key := range shopVolumes {
		s.must("volume", "recover", key.String(), "empty")
	}
	noError(p.t, p.rig.AtRest(p.t.Context()))
	s.write(pasts[1])
	s.must("apply", "-f", s.files["SPECS"], "--snapshot")
	s.write(pasts[2])

	for _, key := range shopSecrets {
		s.secrets[key], _ = p.values(p.t.Context(), key)
		s.changes[key] = len(s.history(client.KeyTo(key)))
	}
	return s
}

// run runs a command as the admin.
func (s *shop) run(args ...string) outcome {
	ctx, cancel := context.WithTimeout(s.t.Context(), adminsPatience)
	defer cancel()
	got := runAt(ctx, s.admin, "", args)
	s.t.Logf("admin$ %s: exit code %d\n%s%s", strings.Join(args, " "), got.code, got.out, got.errs)
	return got
}

func (s *shop) must(args ...string) {
	s.t.Helper()
	if s.run(args...).code != exit.OK {
		s.t.Fatalf("the admin's command %q has failed", args)
	}
}

func (s *shop) history(key *apiv1.Key) []*apiv1.HistoryEntry {
	peer := client.New(s.admin)
	defer peer.Close()
	got, err := peer.History(s.t.Context(), &apiv1.HistoryRequest{Key: key})
	noError(s.t, err)
	return got.GetEntries()
}

// find returns the first data of a volume that has a property.
func (s *shop) find(key api.Key, has func(volumes.Item) bool) (volumes.Item, bool) {
	for _, item := range s.volumes.List(s.t.Context(), nil) {
		if item.Key == key && has(item) {
			return item, true
		}
	}
	return volumes.Item{}, false
}

func (s *shop) home(key api.Key) volumes.Item {
	s.t.Helper()
	item, found := s.find(key, func(i volumes.Item) bool { return i.Role == record.Home })
	if !found {
		s.t.Fatalf("%s has no home", key)
	}
	return item
}

// write does what the program does.
func (s *shop) write(state string) {
	for _, key := range shopVolumes {
		noError(s.t, os.WriteFile(filepath.Join(s.home(key).Dir, "state"), []byte(state), 0o600))
	}
}

func stateOf(data volumes.Item) string {
	state, _ := os.ReadFile(filepath.Join(data.Dir, "state")) // empty data has none
	return string(state)
}

// backUpAt adds a backup of uploads as the peer would have made it at a time, and returns its ID.
func (s *shop) backUpAt(backups string, at time.Time) string {
	values, err := s.values(s.t.Context(), shopSecrets[0])
	noError(s.t, err)
	home := s.home(uploads)

	cmd := exec.CommandContext(s.t.Context(), "restic", "backup", "--json", "--quiet", "--no-cache", "--host=m1", "--tag="+home.Volume,
		"--repo="+filepath.Join(backups, "shop.uploads"), "--time="+at.Format(time.DateTime), filepath.Base(home.Dir))
	cmd.Dir, cmd.Env = filepath.Dir(home.Dir), append(os.Environ(), "RESTIC_PASSWORD="+values["password"])
	out, err := cmd.CombinedOutput()
	_, id, found := strings.Cut(string(out), `"snapshot_id":"`)
	if err != nil || !found {
		s.t.Fatalf("restic: %v: %s", err, out)
	}
	return id[:8]
}

// hasValues reports whether a secret has its values from the start.
func (s *shop) hasValues(key api.Key) bool {
	now, _ := s.values(s.t.Context(), key)
	maps.DeleteFunc(now, func(name, _ string) bool { return s.secrets[key][name] == "" })
	return maps.Equal(now, s.secrets[key])
}

// restoreSecrets undoes the first change set that has changed each secret since the start.
func (s *shop) restoreSecrets() {
	for _, key := range shopSecrets {
		if !s.hasValues(key) {
			s.must("rollback", s.history(client.KeyTo(key))[s.changes[key]].GetChangeSet())
		}
	}
	for _, key := range shopSecrets {
		if !s.hasValues(key) { // the other's change set has changed it too
			s.must("rollback", key.String())
		}
	}
}

// restore brings the project back with the manual's commands, and checks each value and each state of the data.
func (s *shop) restore() {
	s.run("fork", "--lift", "shop") // it fails unless a fork has taken the name
	s.restoreSecrets()
	for _, key := range shopVolumes {
		if s.known(s.t.Context(), key).Live == nil {
			s.must("rollback", key.String())
		}
	}
	s.must("apply", "-f", s.files["SPECS"])
	for _, key := range shopSecrets {
		if !s.hasValues(key) {
			s.t.Fatalf("%s has lost values", key)
		}
	}

	s.must("volume", "restore", uploads.String(), "--at", s.backup)
	s.wantState(uploads, backedUp)
	for _, key := range shopVolumes {
		for _, state := range pasts {
			s.recover(key, state)
		}
	}
}

func (s *shop) recover(key api.Key, state string) {
	data, found := s.find(key, func(i volumes.Item) bool { return stateOf(i) == state })
	if !found {
		s.t.Fatalf("no data of %s has the state %q any more:\n%s", key, state, s.run("volume", "ls", "-A").out)
	}
	if data.Role != record.Home {
		s.must("volume", "recover", key.String(), "m1/"+data.Name)
	}
	s.wantState(key, state)
}

func (s *shop) wantState(key api.Key, want string) {
	s.t.Helper()
	if got := stateOf(s.home(key)); got != want {
		s.t.Fatalf("%s has the state %q, want %q", key, got, want)
	}
}
