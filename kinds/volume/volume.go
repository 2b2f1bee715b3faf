package volume

import (
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/schedule"
)

// The loops of a volume.
const (
	loopScheduler = "scheduler"
	loopVolume    = "volume"
	loopBackup    = "volume-backup"
)

// Fields that other packages use.
const (
	FieldOwner      = "spec.owner"
	FieldDisposable = "spec.disposable"
	FieldRequest    = "lifecycle.request"
	FieldBackup     = "lifecycle.backup"

	FieldBackupSecret = "spec.backup.secret"
)

// Kept is how long the data of a deleted volume stays on its machines.
const Kept = 24 * time.Hour

const (
	lossFailover = "failover"
	defaultEvery = 5 * time.Minute
	defaultGrace = 30 * time.Second
)

// Key returns the key of a volume.
func Key(namespace, name string) api.Key {
	return api.Key{Kind: "Volume", Namespace: namespace, Name: name}
}

// Is reports whether a key names a volume.
func Is(key api.Key) bool { return key.Kind == "Volume" }

var table = api.Table{
	Name: "Volume", Plural: "volumes", Namespaced: true, OnMachine: true,
	Aliases: []string{"persistentvolumeclaim", "pvc", "persistentvolume", "pv"},
	Doc: "A Volume is a directory that outlives pods. Its data is on one machine, and the pods that mount it run there. " +
		"It moves when that machine is drained, or no longer fits the pods. Each entry in a pod's spec.volumes becomes a Volume. " +
		"Only `peer delete` deletes one, and `peer rollback` brings its data back for 24 hours.",
	Fields:  slices.Concat(Fields("spec"), ownFields),
	Groups:  slices.Concat(Groups("spec"), ownGroups),
	Columns: []string{"status.machine", "status.generation", "spec.size", "status.backup.time"},
	Rules:   func(_ *api.Catalog, f api.Fields, add api.Report) { Check(f, "spec", add) },
}

// Fields returns the fields that describe a volume, below a path.
func Fields(at string) []api.Field { return slices.Concat(placeFields(at), pastFields(at)) }

// placeFields returns the fields for the space of a volume and its copies.
func placeFields(at string) []api.Field {
	return []api.Field{
		{Path: at + ".size", Type: api.TypeBytes,
			Doc: "How much the volume can hold. The space is reserved on the machine's disk, with an eighth and 320Mi more for " +
				"snapshots and the file system. Adding or removing a size takes effect at the next move, and only then does a smaller " +
				"one free space. The first machine is chosen without regard to it. While the volume has timed snapshots, a quick " +
				"writer can also fill that extra space."},
		{Path: at + ".type", Type: api.TypeString, Enum: []string{"directory"},
			Doc: "Declares a volume that has no other field. Without a size, a volume is a directory on the machine's disk, or on ext4 in " +
				"its pool. That takes xfsprogs and loop devices. The pool refuses writes once the disk has less than 5 % or 1Gi free."},
		{Path: at + ".copies", Type: api.TypeInt, Computed: "0",
			Doc: "How many other machines keep a recent copy; at most 3. A machine that is silent for 5m is replaced. The other copies " +
				"get no update during the first round to a new one."},
		{Path: at + ".sync", Type: api.TypeBool, Computed: "false",
			Doc: "Whether the copy gets each write before the pod is told that it is done, so that a failover loses none " +
				"that the program has synced. Some double faults still lose writes, such as the loss of the home's disk while the " +
				"volume is not in sync; the guide to volumes lists them. " +
				"It needs a size, copies: 1, three voters, and two managers with the kernel's WireGuard, its module drbd 8.4, and " +
				"drbd-utils. Nothing else may use DRBD there, and a lab can't run it. Only onLoss: failover makes the volume fail over. " +
				"Each write waits for the network and both disks. If the copy is lost, writes pause until a majority of the voters has " +
				"dropped it, and then only one disk has them until a copy has caught up. After both machines have lost power, the volume " +
				"waits for both. A change of this field stops the pods of all replicas for a while. After a move or a larger size, " +
				"the copy has to catch up. A drain moves the copy if another machine fits, and waits until that has all blocks. " +
				"If no machine takes it, the drained one keeps the copy. " +
				"A disk that hangs causes a failover only if the peer's own data is on it. A machine keeps at most 256 such volumes and copies."},
		{Path: at + ".every", Type: api.TypeDuration, Computed: "15s to 5m",
			Doc: "The time between two updates of the copies. By default it is 15s while the volume changes, and longer if an update takes " +
				"over 7.5s or pauses the pods for over 0.5s. It is 5m for a volume that can have no history. Where this reference " +
				"calculates with every, the default counts as 5m. " +
				"Once a pod is first ready, they come after 5s, and then at doubling intervals. " +
				"An orderly shutdown sends a last one, and so does a machine with a full disk before a failover. It has no effect with sync."},
		{Path: at + ".onLoss", Type: api.TypeString, Enum: []string{"wait", lossFailover}, Computed: "that of the pod, or wait",
			Doc: "What happens when the machine is silent. With failover, the volume continues from a copy, without the writes since. " +
				"Its pods then run only while their machine reaches a majority of the voters. The copy must be younger than twice " +
				"every plus 15m, and from after the pod was first ready. The volumes of a pod fail over together, to a machine with a " +
				"copy of each. A change of this field ends a running job, and turning failover off needs a majority."},
		{Path: at + ".grace", Type: api.TypeDuration, Computed: "that of the pod, or 30s, or 5s with sync",
			Doc: "How long the machine may be silent before a failover begins. The longest among a pod's volumes applies. The old " +
				"lease must also end, up to 17s after the machine's loss. A grace below 9s that you write shortens the detection and " +
				"the lease, like that of a pod. If only the peer is dead " +
				"and the machine's kernel answers, a failover that would lose writes waits up to 5m more. The manager that decides " +
				"can't ask a kernel behind the NAT of another place, and does not wait then."},
	}
}

// pastFields returns the fields for the earlier states of a volume.
func pastFields(at string) []api.Field {
	return []api.Field{
		{Path: at + ".history", Type: api.TypeDuration, Computed: "168h", Since: level.History,
			Doc: "How far back the volume can go; 0s turns that off, and removes its timed snapshots. A volume that changes gets one each " +
				"minute, in one pause with the others of its project on that machine. After an hour, one an hour is left, and after a " +
				"day, one a day. Files that a program has erased stay in them. They take at most a quarter of the disk's free space, " +
				"or the unused part of a size, and the oldest go before a write would fail. A volume gets fewer if one takes more than " +
				"4% of the time between two, or pauses its pods for over 1s. They stay behind when the volume moves, " +
				"unless its namespace rules that machine out. A volume with sync gets none."},
		{Path: at + ".snapshot", Type: api.TypeBool, Computed: "true",
			Doc: "Whether timed snapshots, copies and backups show a single instant, as databases need it. The pods are paused while a " +
				"snapshot is made, for at most 10s. Unless the volume has a size, or is in a pool or on XFS or btrfs, a snapshot takes " +
				"as much space as the data. With a size, a " +
				"copy or backup fails and is retried if the pods meanwhile overwrite half of the extra space. If that recurs, raise " +
				"the size."},
		{Path: at + ".snapshots.always", Type: api.TypeBool, Computed: "false",
			Doc: "Whether each update of a workload that uses the volume, or depends on one that does, first takes a snapshot. " +
				"Only workloads of the volume's namespace count."},
		{Path: at + ".snapshots.keep", Type: api.TypeInt, Computed: "3",
			Doc: "How many snapshots a machine keeps; 1 to 100. Those of updates of tags count separately, and so do those of the " +
				"retries of a failed update. They don't count against " +
				"size, and stay behind when the volume moves. One that is too many or too old is listed as discarded for another 24h, " +
				"as long as the disk can spare four times the space of all such snapshots."},
		{Path: at + ".snapshots.maxAge", Type: api.TypeDuration, Computed: "168h",
			Doc: "How long a snapshot is kept; at least 1h. Time during which its machine's peer does not run is not counted. " +
				"Without this field and snapshots.always, a shorter history also limits those of `peer update` and of automatic updates."},
		{Path: at + ".backup.to", Type: api.TypeString,
			Doc: "Where backups go: s3://HOST/BUCKET, s3+http://HOST/BUCKET, sftp://USER@HOST/PATH, or a directory that all machines have mounted. The volume gets the restic repository NAMESPACE.NAME there."},
		{Path: at + ".backup.secret", Type: api.TypeString,
			Doc: "The secret with the repository's password, which is generated if it is missing. The volume's machine adds a new " +
				"password to the repository, also that of another secret, and the earlier ones work until `peer volume revoke`. A repository " +
				"takes 20. S3 also needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and SFTP needs ssh-key and known-hosts."},
		{Path: at + ".backup.schedule", Type: api.TypeString,
			Doc: `When backups are made, in the format of cron: "0 3 * * *". A missed one is made as soon as possible. Without a schedule, only ` + "`peer volume backup` makes them."},
		{Path: at + ".backup.timeZone", Type: api.TypeString, Computed: "UTC",
			Doc: "The time zone of the schedule."},
		{Path: at + ".backup.keep.*", Type: api.TypeInt,
			Doc: "For how many of these periods the last backup is kept."},
		{Path: at + ".disposable", Type: api.TypeBool,
			Doc: "Marks a volume of a fork, and is ignored elsewhere. Its data is erased 10m after it was deleted, or replaced by other data."},
	}
}

// Groups returns the groups of [Fields].
func Groups(at string) []api.Group {
	return []api.Group{
		{Path: at + ".snapshots", Doc: "The snapshots that `peer apply --snapshot` takes for `peer rollback --with-data`. " +
			"The field snapshot does not turn them on or off."},
		{Path: at + ".backup", Doc: "Encrypted backups, which restic makes. After each, 2 % of the repository are read back. One that " +
			"lacks an unreadable file is saved, but counts as failed. A restore fills the holes of sparse files."},
		{Path: at + ".backup.keep", Doc: "Which backups are kept beside those of the last 24 hours: " + strings.Join(periods, ", ") +
			". By default, all. For 24 hours after a change, none is deleted."},
		{Path: at + ".backup.keep.*", Key: api.KeyName},
	}
}

var periods = []string{"last", "hourly", "daily", "weekly", "monthly", "yearly"}

const groupSync = "status.loops." + loopVolume + ".sync"

var ownFields = []api.Field{
	{Path: FieldOwner, Type: api.TypeString,
		Doc: "The object that declares the volume in its spec.volumes. While it does, edit that object instead."},
	{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
		Doc: "The volume's target."},
	{Path: FieldRequest, Type: api.TypeStrings,
		Doc: "A machine that should become the home, the version of the data for which that holds, and the data that replaces it, if any. `peer volume` writes it, and `peer apply` ignores it."},
	{Path: FieldBackup, Type: api.TypeInt,
		Doc: "A counter that `peer volume backup` increments. `peer apply` ignores it."},
	{Path: FieldRevoked, Type: api.TypeStrings, Since: level.Retention,
		Doc: "The ID of a request of `peer volume revoke`, and the keys that it removes from the repository of the backups. " +
			"Only an admin writes it, and `peer apply` ignores it."},
	{Path: FieldAccepted, Type: api.TypeStrings, Since: level.Retention,
		Doc: "The versions of the data whose last writes `peer volume accept` has given up. `peer apply` ignores it."},
	{Path: FieldSnapshot, Type: api.TypeStrings,
		Doc: "The machine, the name and the time of the data from before the change set that wrote this field. `peer apply` ignores it."},
	{Path: FieldRestore, Type: api.TypeStrings,
		Doc: "The last rollback with data: its ID, the term that it ends, and the workloads that stop first. `peer apply` ignores it."},

	{Path: "status.machine", Type: api.TypeString, Owner: loopScheduler, Doc: "The machine that has the data, or is taking over."},
	{Path: "status.lost", Type: api.TypeString, Owner: loopScheduler, Doc: "The machine that had the data when it was removed from the cluster."},
	{Path: "status.silent", Type: api.TypeTime, Owner: loopScheduler, Doc: "Since when the old home has been silent, during a failover."},
	{Path: "status.tried", Type: api.TypeStrings, Owner: loopScheduler, Doc: "The machines whose copies were missing, damaged or too old, during a failover."},
	{Path: "status.target", Type: api.TypeString, Owner: loopScheduler, Doc: "The machine that should have the data."},
	{Path: "status.copies", Type: api.TypeStrings, Owner: loopScheduler, Doc: "The machines that should have a copy."},
	{Path: "status.generation", Type: api.TypeInt, Owner: loopVolume, Doc: "A number that increases when the data moves or is replaced."},
	{Path: "status.copied", Type: api.TypeStrings, Owner: loopVolume, Doc: "The machines that have the newest copy."},
	{Path: groupSync + ".state", Type: api.TypeString, Owner: loopVolume, Doc: "One of in sync, catching up, and alone."},
	{Path: groupSync + ".machine", Type: api.TypeString, Owner: loopVolume, Doc: "The machine with the copy, unless the volume is alone."},
	{Path: groupSync + ".percent", Type: api.TypeInt, Owner: loopVolume,
		Doc: "The part of the blocks that the copy has, while it catches up."},
	{Path: "status.fullForCopy", Type: api.TypeStrings, Owner: loopVolume, Doc: "The machines that had no room for a copy."},
	{Path: "status.fullForMove", Type: api.TypeStrings, Owner: loopVolume, Doc: "The machines that had no room for a move."},
	{Path: "status.sent", Type: api.TypeStrings, Owner: loopVolume, Doc: "The target and the version of the data, once only the last round of a move remains."},
	{Path: "status.claims.*.machine", Type: api.TypeString, Owner: loopVolume, Doc: "The home."},
	{Path: "status.claims.*.fence", Type: api.TypeInt, Owner: loopVolume, Doc: "The highest fencing token of the volume's lease."},
	{Path: "status.claims.*.term", Type: api.TypeInt, Owner: loopVolume, Doc: "A number that increases when the data is replaced."},
	{Path: "status.claims.*.generation", Type: api.TypeInt, Owner: loopVolume, Doc: "The generation."},
	{Path: "status.claims.*.change", Type: api.TypeInt, Owner: loopVolume, Doc: "The number of the claim within its generation."},
	{Path: "status.claims.*.round", Type: api.TypeInt, Owner: loopVolume, Doc: "The last round of a move, until the new home has confirmed it."},
	{Path: "status.claims.*.leased", Type: api.TypeBool, Owner: loopVolume, Doc: "Whether pods need the volume's lease."},
	{Path: "status.claims.*.note", Type: api.TypeString, Owner: loopVolume,
		Doc: "Whether the volume is synchronous, from which data the term began, and which writes a failover may have lost."},
	{Path: "status.backup.repository", Type: api.TypeString, Owner: loopBackup, Doc: "The repository, as restic's option --repo takes it."},
	{Path: "status.backup.opened", Type: api.TypeTime, Owner: loopBackup, Doc: "When the repository was first opened."},
	{Path: "status.backup.time", Type: api.TypeTime, Owner: loopBackup, Doc: "When the last successful backup began."},
	{Path: "status.backup.snapshot", Type: api.TypeString, Owner: loopBackup, Doc: "The ID of its snapshot."},
	{Path: "status.backup.request", Type: api.TypeInt, Owner: loopBackup, Doc: "The value of lifecycle.backup at that time."},
}

var ownGroups = []api.Group{
	{Path: "spec", Doc: "The desired state, which people write."},
	{Path: "lifecycle", Doc: "Requests that commands make."},
	{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
	{Path: "status.claims", Doc: "The home as each machine's disk knows it, by machine. The newest claim counts."},
	{Path: "status.claims.*", Key: api.KeyName, Doc: "One claim."},
	{Path: "status.loops", Doc: "Further outputs, by loop."},
	{Path: api.LoopStatus(loopVolume), Doc: "The outputs of the loop that keeps the data."},
	{Path: groupSync, Doc: "The copy of a synchronous volume."},
	{Path: "status.backup", Doc: "The last backup."},
}

// Check reports the problems of the volume below a path.
func Check(f api.Fields, at string, add api.Report) {
	if n := f.Bytes(at + ".size"); f.Has(at+".size") && (n < 1<<20 || n > 1<<50) {
		add(at+".size", "%d bytes are not between 1Mi and 1024Ti; write the size with its unit, as in 20Gi", n)
	}
	add.IntRange(f, at+".copies", 0, 3)
	add.DurationRange(f, at+".every", time.Second, 24*time.Hour)
	add.DurationRange(f, at+".grace", time.Second, 24*time.Hour)
	add.DurationRange(f, at+".history", 0, 366*24*time.Hour)
	add.IntRange(f, at+".snapshots.keep", 1, 100)
	add.DurationRange(f, at+".snapshots.maxAge", time.Hour, 366*24*time.Hour)
	if f.Int(at+".copies") == 0 && f.String(at+".onLoss") == lossFailover {
		add(at+".onLoss", "a failover needs a copy; add copies: 1")
	}
	checkSync(f, at, add)
	if at += ".backup"; len(f.Keys(at)) == 0 {
		return
	}
	if repository(f.String(at+".to"), api.Key{}) == "" {
		add(at+".to", "write s3://HOST/BUCKET, s3+http://HOST/BUCKET, sftp://USER@HOST/PATH or an absolute path; credentials belong in the secret")
	}
	if api.CheckName(f.String(at+".secret")) != nil {
		add(at+".secret", "name the secret for the repository's password, as in secret: backup")
	}
	schedule.Check(f, at, add)
	for _, period := range f.Keys(at + ".keep") {
		add.IntRange(f, api.Child(at+".keep", period), 1, 100_000)
		if !slices.Contains(periods, period) {
			add(api.Child(at+".keep", period), "%q is not a period; the periods are %s", period, strings.Join(periods, ", "))
		}
	}
}

// repository returns restic's name for the repository of a volume, or "" if the target is invalid.
func repository(to string, key api.Key) string {
	name := key.Namespace + "." + key.Name
	if path.IsAbs(to) {
		return path.Join(to, name)
	}
	u, err := url.Parse(to)
	if err != nil || u.Host == "" || u.Host[0] == '-' || len(u.Path) < 2 || strings.ContainsAny(to, " \t\"'\\%?#") {
		return ""
	}
	_, password := u.User.Password()
	switch dir := path.Join(u.Path, name); {
	case u.Scheme == "s3" && u.User == nil:
		return "s3:https://" + u.Host + dir
	case u.Scheme == "s3+http" && u.User == nil:
		return "s3:http://" + u.Host + dir
	case u.Scheme == "sftp" && u.User.Username() != "" && !password:
		return "sftp://" + u.User.Username() + "@" + u.Host + "/" + dir
	}
	return ""
}
