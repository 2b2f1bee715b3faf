# Two replicas with a volume each, and a pod with a short lease.
kind: Deployment
name: pair
spec:
  replicas: 2
  containers: {app: {image: "localhost/sample:1", mounts: {data: {path: /data}}}}
  volumes: {data: {type: directory}}
---
kind: Pod
name: leased
spec:
  onLoss: failover
  grace: 1s
  containers: {app: {image: "localhost/sample:1"}}
