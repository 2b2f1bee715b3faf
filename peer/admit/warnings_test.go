package admit

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// database is a deployment with data. Tests edit it by replacing text.
const database = `{kind: Deployment, name: db, spec: {replicas: 2, volumes: {data: {type: directory}}, containers: {app: {image: db,
  env: {DB_PASSWORD: "${secret/db:password}", ADMIN_PASS: one, LEVEL: "${secret/db:level}"}, mounts: {data: {path: /data}}}}}}`

const (
	dbSecret     = `{kind: Secret, name: db, spec: {values: {password: sealed-1, level: sealed-2}}}`
	backupSecret = `{kind: Secret, name: backup, spec: {values: {password: sealed-3}}}`
	dbVolume     = `{kind: Volume, name: db-0-data, spec: {backup: {to: /backups, secret: backup}}}`
)

// usedCluster is a cluster in which the database uses its volume.
type usedCluster struct{ *plainCluster }

// plainCluster gives the embedded field another name than its method Cluster.
type plainCluster = kindtest.Cluster

func (c usedCluster) Users(key api.Key) []*lifecycle.Object {
	if key.Name == "db-0-data" {
		return c.Objects("Deployment")
	}
	return nil
}

func editOf(t *testing.T, text string) peer.Edit {
	t.Helper()
	specs, err := kinds.Catalog().ParseYAML("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return peer.Edit{Kind: peer.EditApply, Key: specs[0].Key, Fields: specs[0].Fields}
}

func TestEditsThatPartAProgramFromItsData(t *testing.T) {
	cluster := usedCluster{kindtest.NewCluster()}
	for _, text := range []string{database, dbSecret, backupSecret, dbVolume} {
		e := editOf(t, text)
		claim := lifecycle.Result{Outputs: api.Fields{"status.claims.a.machine": `"a"`, "status.claims.a.generation": "1"}}
		cluster.All = append(cluster.All, &lifecycle.Object{Key: e.Key, Fields: e.Fields, Results: map[string]lifecycle.Result{"hold": claim}})
	}

	change := func(text string, pairs ...string) peer.Edit {
		return editOf(t, strings.NewReplacer(pairs...).Replace(text))
	}
	db := editOf(t, database).Key
	deleted, renamed := peer.Edit{Kind: peer.EditDelete, Key: db}, change(database, "name: db", "name: pg")
	scale := func(n string) peer.Edit {
		return peer.Edit{Kind: peer.EditPatch, Key: db, Fields: api.Fields{"spec.replicas": n}}
	}
	revived := editOf(t, `{kind: Deployment, name: web, spec: {containers: {app: {image: web}}}}`)
	revived.Undo = true
	restored := editOf(t, `{kind: Volume, name: old-data, spec: {}}`)
	restored.Undo = true

	for name, c := range map[string]struct {
		edits []peer.Edit
		want  string // part of the only warning
	}{
		"no change":          {[]peer.Edit{editOf(t, database), editOf(t, dbSecret), editOf(t, dbVolume)}, ""},
		"another image":      {[]peer.Edit{change(database, "image: db", "image: db2")}, ""},
		"a second database":  {[]peer.Edit{renamed}, ""},
		"renamed":            {[]peer.Edit{deleted, renamed}, "volume/pg-0-data begins empty, and no pod uses the data in volume/db-0-data"},
		"another namespace":  {[]peer.Edit{deleted, change(database, "name: db", "name: db, namespace: shop")}, "the data in volume/db-0-data"},
		"scaled up":          {[]peer.Edit{scale("3")}, "each added pod has volumes of its own"},
		"scaled down":        {[]peer.Edit{change(database, "replicas: 2, ", "")}, "no pod serves their data"},
		"scaled to none":     {[]peer.Edit{scale("0")}, ""},
		"another path":       {[]peer.Edit{change(database, "/data", "/var/db")}, "data is no longer mounted at /data"},
		"renamed volume":     {[]peer.Edit{change(database, "data:", "files:")}, "files does not get the data of data"},
		"plain password":     {[]peer.Edit{change(database, ": one", ": two")}, "ADMIN_PASS changes"},
		"hidden password":    {[]peer.Edit{change(database, ": one", `: "${secret/db:admin}"`)}, ""},
		"rotated password":   {[]peer.Edit{change(dbSecret, "sealed-1", "sealed-9")}, "deployment/db has data, and uses a password"},
		"another value":      {[]peer.Edit{change(dbSecret, "sealed-2", "sealed-9")}, ""},
		"backups' password":  {[]peer.Edit{change(backupSecret, "sealed-3", "sealed-9")}, "the backup password of volume/db-0-data"},
		"backups' secret":    {[]peer.Edit{change(dbVolume, "secret: backup", "secret: other")}, ""},
		"another repository": {[]peer.Edit{change(dbVolume, "secret: backup", "secret: other", "/backups", "/other")}, ""},
		"a requirement in default": {[]peer.Edit{
			editOf(t, `{kind: Job, name: migrate, namespace: shop, spec: {containers: {app: {image: web}}}}`),
			editOf(t, `{kind: Pod, name: web, namespace: shop, spec: {dependsOn: [job/migrate], containers: {app: {image: web}}}}`),
		}, "if you mean job/shop/migrate"},

		"a volume, rolled back": {[]peer.Edit{deleted, restored}, "nothing mounts"},
		"deleted, rolled back":  {[]peer.Edit{revived}, "gets a new address"},
	} {
		got := Warnings(cluster, c.edits, func(api.Key) (int64, bool) { return 0, false }, nil)
		if (c.want == "" && len(got) > 0) || (c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want))) {
			t.Errorf("%s: the warnings are %q, want %q", name, got, c.want)
		}
	}
}

func TestWarningsOfSync(t *testing.T) {
	const plain, waits, whole = "onLoss: failover", "sync: true", "sync: true, onLoss: failover"
	for _, c := range []struct{ before, after, want string }{
		{"", whole, ""},
		{waits, waits, ""},
		{"", waits, "add onLoss: failover"},
		{whole, waits, "add onLoss: failover"},
		{whole, whole + ", every: 1m", "every has no effect"},
		{plain, whole, "stops its pods"},
		{whole, plain, "stops its pods"},
	} {
		cluster := kindtest.NewCluster()
		cluster.All = append(cluster.All, kindtest.Machine("c", nil))
		if c.before != "" {
			old := editOf(t, "{kind: Volume, name: db-0-data, spec: {size: 1Gi, copies: 1, "+c.before+"}}")
			cluster.All = append(cluster.All, &lifecycle.Object{Key: old.Key, Fields: old.Fields})
		}
		e := editOf(t, "{kind: Deployment, name: db, spec: {containers: {app: {image: db, mounts: {data: {path: /data}}}}, "+
			"volumes: {data: {size: 1Gi, copies: 1, "+c.after+"}}}}")

		got := strings.Join(Warnings(cluster, []peer.Edit{e}, nil, nil), "; ")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("from %q to %q: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
