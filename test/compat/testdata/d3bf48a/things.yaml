# Specs as release d3bf48a accepted them.
kind: Pod
name: web
spec:
  labels: {app: web}
  containers:
    app:
      image: localhost/hello:1
      env: {GREETING: one}
      ports: {http: 8080}
---
kind: Pod
name: keeper
spec:
  partition: pinned
  objects: {require: [pod/web]}
  containers:
    app:
      image: localhost/hello:1
      mounts: {data: {path: /data}}
  volumes: {data: {type: directory}}
---
kind: PinnedDeployment
name: front
spec:
  replicas: 2
  next:
    labels: {app: front}
    containers: {app: {image: "localhost/hello:1", ports: {http: 8080}}}
---
kind: Service
name: front
spec:
  select: {app: front}
  address: true
  ports: {http: {port: 80}}
---
kind: Site
name: front
spec:
  hosts: [front.example.com]
  routes:
    all: {services: {front: 1}}
---
kind: Allow
name: to-front
spec:
  to: {labels: {app: front}}
  ports: {http: {port: 8080}}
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
