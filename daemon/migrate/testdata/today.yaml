# The last specs of the preview's frozen machines, in today's form.
kind: Pod
name: web
spec:
  labels: {app: web}
  containers:
    app:
      image: localhost/hello:1
      env: {GREETING: two}
      ports: {http: 8080}
---
kind: Pod
name: keeper
spec:
  onLoss: wait
  dependsOn: [pod/web]
  containers:
    app:
      image: localhost/hello:1
      mounts: {data: {path: /data}}
  volumes: {data: {type: directory}}
---
kind: Deployment
name: front
lifecycle: {percent: 100, paused: false}
spec:
  replicas: 2
  rollback: 0s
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
    all: {path: /, to: "front:80"}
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
spec: {text: goodbye}
---
kind: Pod
name: far
namespace: shop
spec:
  require: {disk: ssd}
  bindsTo: [deployment/shop/db]
  containers:
    app:
      image: localhost/hello:1
      env: {LITERAL: "$${secret/db:password}"}
      mounts: {data: {path: /data}}
  volumes: {data: {type: directory}}
---
kind: Deployment
name: db
namespace: shop
lifecycle: {percent: 100, paused: false}
spec:
  replicas: 2
  rollback: 0s
  labels: {app: db}
  containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}
  volumes: {data: {type: directory}}
---
kind: Deployment
name: canary
namespace: shop
lifecycle: {percent: 50, paused: false}
spec:
  replicas: 2
  rollback: 0s
  labels: {app: canary}
  containers: {app: {image: "localhost/hello:1", env: {GREETING: new}}}
---
kind: Pool
name: lan
spec: {prefixes: [192.0.2.16/28]}
---
kind: Service
name: canary
namespace: shop
spec:
  select: {app: canary}
  pool: lan
  ports: {http: {port: 80, target: 8080}}
