kind: Pod
note: add a blog
name: worker
spec:
  dependsOn: [deployment/cache] # which the test has deleted
  containers: {app: {image: "localhost/hello:1"}}
---
kind: Deployment
name: blog
spec:
  replicas: 2
  containers: {app: {image: "localhost/blog:3", ports: {http: 8080}}}
---
kind: Site
name: blog
spec: {hosts: [blog.example.com], to: "blog:http"}
---
kind: Config
namespace: payroll
name: salaries
spec: {values: {currency: EUR}}
