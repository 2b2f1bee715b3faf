# The guard of a wildcard applies to the handles of all its blocks.
services:
  proxy:
    image: lucaslorentz/caddy-docker-proxy:2
    ports: ["443:443"]
    labels:
      caddy: "*.lab.test"
      caddy.forward_auth: login:80
      caddy.forward_auth.uri: /verify
  login:
    image: localhost/named:1
  guarded:
    image: localhost/named:1
    labels:
      caddy: "*.lab.test"
      caddy.@guarded: host guarded.lab.test
      caddy.handle: "@guarded"
      caddy.handle.reverse_proxy: "{{upstreams 80}}"
