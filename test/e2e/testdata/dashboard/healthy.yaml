kind: Deployment
note: open the shop
name: web
spec:
  replicas: 3
  containers:
    app:
      image: localhost/hello:1
      args: [--lines-per-second, "1"]
      env: {GREETING: hello, LOG_LEVEL: info}
      ports: {http: 8080}
      probes: {readiness: {http: ":8080/ready"}}
      resources: {cpu: 100m, memory: 32Mi}
---
kind: Deployment
name: db
spec:
  require: {node.hostname: m1}
  volumes:
    data: {backup: {to: /BACKUPS, secret: backup, schedule: "0 3 * * *"}}
  containers:
    app:
      image: localhost/hello:1
      env: {PATH: /usr/bin}
      mounts: # the image has no shell
        data: {path: /data}
        usr: {machine: /usr, path: /usr, readonly: true}
        lib: {machine: /lib, path: /lib, readonly: true}
        lib64: {machine: /LIB64, path: /lib64, readonly: true}
---
kind: Deployment
name: cache
spec:
  containers: {app: {image: "localhost/hello:1"}}
---
kind: Job
name: report
spec:
  schedule: "0 3 1 1 *"
  containers: {app: {image: "localhost/hello:1", args: [--listen, "", --lines, "3", --exit-after, 0s]}}
---
kind: Site
name: shop
spec: {hosts: [shop.example.com], to: "web:http"}
