package wide

import "slices"

// scene is a lab with inputs of one sort.
type scene struct {
	name string
	// size is the usual number of units.
	size int
	unit string
	// inputs writes the files that setup and the probes read.
	inputs func(in *inputs, size int)
	// setup is a shell script. No probe may need another one, so that each can run alone.
	setup  string
	probes []probe
}

func (s scene) nameOf(p probe) string { return s.name + ": " + p.line }

// probe is one thing that a person does.
type probe struct {
	// line is a shell command, "api METHOD REQUEST", or "POST PATH REQUEST" or "GET PATH REQUEST" for the dashboard. A request is
	// JSON, or @FILE.
	line string
	// plain is a shell command that does a like job with files.
	plain string
	// prepare is a shell script that runs before each run, and is not measured. Optional.
	prepare string
	// narrow says that the job is the same at both sizes.
	narrow bool
}

// limit returns how much the probe's cost may grow for ten times the input.
func (p probe) limit() float64 {
	if p.narrow {
		return 4
	}
	return 15
}

// beside returns probes with the same baseline.
func beside(plain string, lines ...string) (probes []probe) {
	for _, line := range lines {
		probes = append(probes, probe{line: line, plain: plain})
	}
	return probes
}

// narrow is like [beside], for jobs that don't grow with the scene.
func narrow(plain string, lines ...string) []probe {
	probes := beside(plain, lines...)
	for i := range probes {
		probes[i].narrow = true
	}
	return probes
}

// after returns a probe that needs a preparation.
func after(prepare, line, plain string) []probe {
	return []probe{{line: line, plain: plain, prepare: prepare}}
}

func scenes() []scene {
	return []scene{appsScene(), runningScene(), revisionsScene(), composeScene(), valuesScene(), usersScene(), logsScene(), dataScene(),
		imagesScene()}
}

// Baselines for the scenes whose directory objects has a file for each app.
const (
	listAll  = "find objects -type f -ls"
	readAll  = "cat objects/*/*"
	readOne  = "cat objects/p0/a1.yaml"
	writeOne = "cp one.yaml copy && sync copy"
	writeAll = "cp all.yaml copy && sync copy"
)

func appsScene() scene {
	const a1 = `{"kind":"Deployment","namespace":"p0","name":"a1"}`
	return scene{
		name: "apps", size: 40, unit: "apps with pending pods",
		inputs: func(in *inputs, n int) { in.apps(n, nowhere) },
		setup:  "peer apply -f alert.yaml; for project in objects/*; do peer apply -f $project; done; ssh-keygen -qt ed25519 -N '' -f key",
		probes: slices.Concat(
			beside(listAll, "peer apps -A", "peer get -A", "peer get pods -A", "peer get sites -A", "peer secret ls -A", "peer job ls -A",
				"peer volume ls -A", "peer __complete status ''", "POST /api/volumes {}"),
			beside(readAll, "peer get -A -o yaml", "peer get -A -o json", "peer status -A", "peer why -A", "peer history -A",
				"peer history -A --diff", "peer events -A", "peer analyze", "peer metrics", "peer doctor",
				"peer plan --lose m2", "peer machine drain m2 --plan", "peer machine balance --plan",
				"api Get {}", "api Status {}", "api History {}", "api Events {}", "api Health {}",
				"GET /api/overview {}", "POST /api/history {}", "POST /api/losses {}", "POST /api/series {}"),
			beside("diff -r objects objects/.", "peer plan -f all.yaml", "peer apply -f all.yaml", "peer delete -f all.yaml --dry-run"),
			beside("tar cz objects", "peer backup backup$I --to key.pub"),
			narrow(readOne, "peer version", "peer explain pod", "peer verify", "peer machine ls", "peer machine rtt", "peer alert ls",
				"peer whoami", "peer upgrade status", "peer get deployment/p0/a1 -o yaml", "peer status p0/a1", "peer status project/p0",
				"peer apps p0", "peer why p0/a1", "peer why site/p0/a1", "peer why project/p0", "peer history project/p0",
				"peer events project/p0", "peer get pods -n p0", "peer secret reveal p0/a1 password", "peer secret check p0/a1",
				"peer fork p0 trial --dry-run --empty", "peer delete project/p0 --dry-run",
				`POST /api/status {"key":`+a1+`}`, `POST /api/why {"key":`+a1+`}`, "POST /api/spec "+a1, "POST /api/plan @one.json"),
			narrow(writeOne, "sed s/NAME/b$I/g one.yaml | peer apply -f -", "peer scale p0/a2 $((I % 3 + 1))", "peer restart p0/a3",
				"peer secret rotate p0/a4 password", "peer stop p1 && peer start p1", "peer maintenance p2 on && peer maintenance p2 off",
				"peer invite"),
			beside(writeAll, "peer alert silence ops --for ${I}m", "peer machine label m2 run=r$I"),
		),
	}
}

func runningScene() scene {
	return scene{
		name: "running", size: 4, unit: "apps that run",
		inputs: func(in *inputs, n int) { in.apps(n, "") },
		setup:  "peer apply -f all.yaml; for project in $(ls objects); do peer wait project/$project --timeout 5m; done",
		probes: slices.Concat(
			beside("ps aux", "peer top -A --for 100ms", "peer top machines --for 100ms", "peer apps -A", "peer status -A", "peer why -A",
				"peer doctor", "peer metrics", "peer plan --lose m2", "peer machine drain m2 --plan", "peer machine balance --plan",
				"peer status machine/m2 --net", "GET /api/overview {}", "POST /api/series {}", "POST /api/losses {}"),
			narrow(readOne, "peer status p0/a1", "peer why p0/a1", "peer logs p0/a1", "peer logs p0", "peer wait p0/a1",
				"peer analyze deployment/p0/a1", "peer exec p0/a1 -- /bin/app /data/index.html -",
				"peer run --rm --like p0/a1 -- /bin/app /data/index.html -"),
		),
	}
}

func revisionsScene() scene {
	const key = `{"key":{"kind":"Config","namespace":"p0","name":"a0"}`
	const edit = `sed "s/index.html: /&r$I /" objects/p0/a0.yaml | peer apply -f -`
	return scene{
		name: "revisions", size: 30, unit: "revisions of a project",
		inputs: func(in *inputs, _ int) { in.apps(1, nowhere) },
		setup: `for i in $(seq $N); do
			sed "s/index.html: /&$i /; s/env: {/&RELEASE: r$i, /" all.yaml | tee objects/$i | peer apply -f - -m "release $i"; done`,
		probes: slices.Concat(
			beside("cat objects/[0-9]*", "peer history -A", "peer history project/p0", "peer history p0/a0 --diff", "peer events -A",
				"peer analyze --churn", "POST /api/history "+key+`,"diff":true}`),
			narrow("cat objects/1", "peer get config/p0/a0 --at 2", "peer status p0/a0", "peer why p0/a0", "peer apps -A"),
			narrow(writeOne, edit, "peer rollback config/p0/a0 --yes"),
		),
	}
}

func composeScene() scene {
	const read, write = "cat shop/compose.yaml", "cp shop/compose.yaml copy && sync copy"
	return scene{
		name: "compose", size: 15, unit: "services",
		inputs: (*inputs).compose,
		setup:  "peer apply -f shop/compose.yaml",
		probes: slices.Concat(
			beside(read, "RELEASE=$I peer plan -f shop/compose.yaml", "peer deploy shop --dry-run", "peer apply -f shop/compose.yaml",
				"POST /api/plan @compose.json", "peer status project/shop", "peer why project/shop", "peer history project/shop",
				"peer fork shop trial --dry-run --empty"),
			beside(write, "RELEASE=$I peer apply -f shop/compose.yaml", "peer stop shop && peer start shop"),
			after("peer apply -f shop/compose.yaml", "peer delete project/shop --yes", write),
		),
	}
}

func valuesScene() scene {
	const write = "cp config.yaml copy && sync copy"
	return scene{
		name: "values", size: 70, unit: "values of one object, or objects of a custom kind",
		inputs: (*inputs).values,
		setup:  "peer apply -f config.yaml -f kind.yaml; peer apply -f notes.yaml; peer secret import big values.env",
		probes: slices.Concat(
			beside("cat config.yaml", "peer get config/big -o yaml", "peer history config/big --diff", "peer plan -f config.yaml",
				"POST /api/plan @config.json", "peer get notes", "peer status secret/big"),
			beside(write, "sed s/first/r$I/ config.yaml | peer apply -f -", "sed s/first/r$I/ notes.yaml | peer apply -f -",
				"peer secret import s$I values.env", "echo $I | peer secret set big one",
				`EDITOR="sed -i s/run:.*/run:\ e$I/" peer edit config/big --yes`),
			beside("cat excess.env", "peer secret import excess$I excess.env || true"),
		),
	}
}

func usersScene() scene {
	const newKey = "ssh-keygen -qt ed25519 -N '' -f key$I"
	return scene{
		name: "users", size: 10, unit: "users",
		inputs: func(*inputs, int) {},
		setup: `mkdir keys; for i in $(seq $N); do ssh-keygen -qt ed25519 -N '' -f keys/$i; done
			peer user add u1 --key keys/1.pub
			for i in $(seq 2 $N); do peer user add u$i --key keys/$i.pub --role operator -n p$((i % 7)); done`,
		probes: slices.Concat(
			beside("cat keys/*.pub", "peer user ls", "peer history -A --audit", "POST /api/session {}"),
			narrow("cat keys/1.pub", "peer can u2 delete pod/p2/web", "peer user grant u2 viewer -n q$I", "peer user token t$I --role viewer"),
			after(newKey, "peer user add n$I --key key$I.pub --role viewer", "cat keys/1.pub"),
		),
	}
}

func logsScene() scene {
	const box = `{"key":{"kind":"Pod","namespace":"default","name":"box"}`
	return scene{
		name: "logs", size: 10_000, unit: "lines",
		inputs: func(in *inputs, n int) {
			in.write("box.yaml", boxSpecs)
			in.log("log", n)
		},
		setup: "peer apply -f box.yaml; peer wait box; peer cp log box:/data; peer exec box -- /bin/app /data/log /proc/1/fd/1",
		probes: slices.Concat(
			beside("cat log", "peer logs box", "peer logs box -o json", "peer logs box --all", "api Logs "+box+"}",
				"GET /api/logs "+box+"}"),
			beside("grep ERROR log", "peer logs box --grep ERROR"),
			narrow("tail log", "peer logs box --tail 10", "peer logs box --since 1ms", "peer status box"),
		),
	}
}

func dataScene() scene {
	const forward = `peer forward box 18080:8080 & curl -fs --retry 99 --retry-connrefused --retry-delay 0 localhost:18080/blob; kill $!; wait`
	return scene{
		name: "data", size: 10, unit: "MB in one file, or hundreds of small files",
		inputs: func(in *inputs, n int) {
			in.write("box.yaml", boxSpecs)
			in.write("blob", in.data(n<<20))
			in.tree("tree", 100*n)
		},
		setup: "peer apply -f box.yaml; peer wait box; peer cp blob box:/data; peer cp tree box:/data",
		probes: slices.Concat(
			beside("cp blob plain$I", "peer cp blob box:/data/blob$I", "peer cp box:/data/blob blob$I"),
			beside("cp -r tree plain$I", "peer cp tree box:/data/tree$I", "peer cp box:/data/tree tree$I"),
			beside("cat blob | cat", "peer exec box -- /bin/app /data/blob -", "peer exec -i box -- /bin/app - /dev/null <blob", forward),
			narrow("df .", "peer volume ls", "peer status volume/data", "POST /api/volumes {}"),
		),
	}
}

func imagesScene() scene {
	return scene{
		name: "images", size: 5, unit: "images, layers, or pairs of MB",
		inputs: func(in *inputs, n int) {
			in.image("large", 1, n<<20*2)
			in.image("layered", n, 50_000)
			in.image("excessive", 20*n+900, 10)
		},
		setup: "for i in $(seq $N); do peer demo-image app --ref localhost/many:$i -o many; peer image load -f many; done",
		probes: slices.Concat(
			beside("ls -l", "peer image ls", "peer image prune"),
			after("peer image rm localhost/large:1 || true", "peer image load -f large", "mkdir x$I && tar xf large -C x$I && sha256sum x$I/*"),
			after("peer image rm localhost/layered:1 || true", "peer image load -f layered", "mkdir x$I && tar xf layered -C x$I"),
			beside("tar tf excessive", "peer image load -f excessive || true"),
		),
	}
}
