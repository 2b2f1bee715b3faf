# Volumes on both machines, a rollout in progress, and a service with an address of a pool.
kind: Pod
name: far
namespace: shop
spec:
  require: {disk: ssd}
  objects: {bind: [pinneddeployment/shop/db]}
  containers:
    app:
      image: localhost/hello:1
      env: {LITERAL: "${secret/db:password}"}
      mounts: {data: {path: /data}}
  volumes: {data: {type: directory}}
---
kind: PinnedDeployment
name: db
namespace: shop
spec:
  replicas: 2
  next:
    labels: {app: db}
    containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}
    volumes: {data: {type: directory}}
---
kind: PinnedDeployment
name: canary
namespace: shop
spec:
  replicas: 2
  percentNext: 50
  previous:
    labels: {app: canary}
    containers: {app: {image: "localhost/hello:1", env: {GREETING: old}}}
  next:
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
