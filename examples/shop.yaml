# A shop: a database, three pods in front of it, and a site that leads to them. Try it with
# `peer plan -f examples/shop.yaml`. The backups need two values, which `peer secret set backup NAME`
# sets: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.

kind: Secret
name: db
spec: {generate: {password: 32}}
---
kind: Deployment
name: db
spec:
  containers:
    app:
      image: postgres:17
      env: {POSTGRES_PASSWORD: "${secret/db:password}"}
      mounts: {data: {path: /var/lib/postgresql/data}}
      ports: {postgres: 5432}
      probes: {readiness: {exec: [pg_isready]}}
  volumes:
    data: {size: 20Gi, backup: {to: "s3://s3.example.com/shop", secret: backup, schedule: "0 3 * * *", keep: {daily: 7, weekly: 4}}}
---
kind: Deployment
name: app
spec:
  replicas: 3
  dependsOn: [deployment/db]
  containers:
    app:
      image: registry.example.com/shop:1
      env: {DATABASE_URL: "postgres://postgres:${secret/db:password}@db/postgres"}
      ports: {http: 8080}
      probes: {readiness: {http: ":8080/health"}}
---
kind: Site
name: shop
spec: {hosts: [shop.example.com], to: "app:http", tls: {acme: {email: ops@example.com}}}
---
kind: Job
name: report
spec:
  schedule: "0 * * * *"
  timeZone: Europe/Berlin
  containers: {app: {image: "registry.example.com/shop:1", args: [report]}}
---
kind: Deployment
name: agent
spec:
  perMachine: true
  containers:
    app:
      image: registry.example.com/node-exporter:1
      args: [--path.rootfs=/host]
      mounts: {root: {machine: /, path: /host, readonly: true}}
