# A handle for a path comes before that for a host.
services:
  proxy:
    image: lucaslorentz/caddy-docker-proxy:2
    ports: ["443:443"]
    labels:
      caddy: "*.lab.test"
      caddy.handle: /admin*
      caddy.handle.respond: "403"
  unconverted:
    image: localhost/named:1
    labels:
      caddy: "*.lab.test"
      caddy.@unconverted: host unconverted.lab.test
      caddy.handle: "@unconverted"
      caddy.handle.reverse_proxy: "{{upstreams 80}}"
