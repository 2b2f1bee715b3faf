services:
  agent:
    image: agent
    pid: host
    network_mode: host
    volumes: ["/:/host:ro"]
    deploy: {mode: global, placement: {constraints: [node.labels.zone == a]}}
