# One object of each kind that people write.
kind: Config
name: settings
spec:
  values: {greeting: hello}
  files: {conf.d/app.conf: "workers 4\n"}
---
kind: Secret
name: door
spec: {values: {word: frozen-in-time}}
---
kind: Volume
name: archive
spec: {type: directory}
---
kind: Pod
name: keeper
spec:
  containers:
    app:
      image: localhost/sample:1
      env: {WORD: "${secret/door:word}"}
      mounts:
        archive: {volume: archive, path: /archive}
        data: {path: /data}
        settings: {config: settings, path: /etc/app}
  volumes: {data: {size: 16Mi}}
---
kind: Deployment
name: front
spec:
  replicas: 2
  labels: {app: front}
  containers:
    app:
      image: localhost/sample:1
      env: {GREETING: "${config/settings:greeting}"}
      ports: {http: 8080}
---
kind: Job
name: once
spec:
  containers: {app: {image: "localhost/sample:1", args: [--exit-after, 0s]}}
---
kind: Job
name: leap-day
spec:
  schedule: "0 3 29 2 *"
  containers: {app: {image: "localhost/sample:1", args: [--exit-after, 0s]}}
---
kind: Pool
name: public
spec: {prefixes: [192.0.2.16/28]}
---
kind: Service
name: fronts
spec:
  select: {app: front}
  ports: {http: {port: 80}}
---
kind: Site
name: front
spec: {hosts: [front.example.com], to: "front:http"}
---
kind: Allow
name: all
namespace: guarded
spec: {from: {namespace: "*"}}
---
kind: Kind
name: note
spec:
  doc: A note is a text.
  fields:
    spec.text: {type: string, required: true, doc: The text.}
---
kind: Note
name: first
spec: {text: hello}
---
kind: Target
name: filed
spec: {kind: Note, doc: The note is filed.}
---
kind: Step
name: file
spec: {kind: Note, loop: clerk, requiredBy: [filed]}
---
kind: Namespace
name: guarded
spec:
  quota: {memory: 1Gi, pods: 2}
  defaults: {memory: 64Mi}
  machines: {managersOnly: true}
---
kind: Secret
name: alerts
spec: {values: {url: "http://127.0.0.1:9099/frozen"}}
---
kind: Alert
name: ops
spec: {webhook: "${secret/alerts:url}", severity: critical}
