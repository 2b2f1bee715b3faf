# Three pods, and a site that leads to them from port 80 of every machine.
kind: Deployment
name: welcome
spec:
  replicas: 3
  containers: {app: {image: "localhost/hello:1", ports: {http: 8080}, probes: {readiness: {http: ":8080/ready"}}}}
---
kind: Site
name: welcome
spec: {to: "welcome:http"}
