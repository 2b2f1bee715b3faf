# These need the registry and the CDI file that scripts/freeze provides.
kind: Deployment
name: follower
spec:
  update: {schedule: "* * * * *"}
  containers: {app: {image: "127.0.0.1:5000/followed:1"}}
---
kind: Deployment
name: watcher
spec:
  update: {schedule: "0 4 * * *", timeZone: Europe/Berlin, mode: report}
  containers: {app: {image: "127.0.0.1:5000/followed:1"}}
---
kind: Pod
name: equipped
spec:
  containers:
    app:
      image: localhost/sample:1
      devices: ["/dev/zero:/dev/sample:r"]
      cdi: ["example.com/gpu:1"]
