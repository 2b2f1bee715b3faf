# The snippets are in another project. They give the hosts open.lab.test, members.lab.test and unconverted-office.lab.test.
services:
  open:
    image: localhost/named:1
    labels:
      caddy: "*.{$$DOMAIN}"
      caddy.import: app open
      caddy.import.reverse_proxy: "{{upstreams 80}}"
      caddy.import.header.X-Robots-Tag: none
  members:
    image: localhost/named:1
    labels:
      caddy: "*.{$$DOMAIN}"
      caddy.import: app members
      caddy.import.import: members
      caddy.import.reverse_proxy: "{{upstreams 80}}"
  unconverted-office:
    image: localhost/named:1
    labels:
      caddy: "*.{$$DOMAIN}"
      caddy.import: app unconverted-office
      caddy.import.import: office
      caddy.import.reverse_proxy: "{{upstreams 80}}"
  inline:
    image: localhost/named:1
    labels:
      caddy: "*.{$$DOMAIN}"
      caddy.@inline.host: inline.lab.test
      caddy.handle: "@inline"
      caddy.handle.reverse_proxy: "{{upstreams 80}}"
  plain:
    image: localhost/named:1
    labels:
      caddy: plain.test
      caddy.import: headers
      caddy.reverse_proxy: "{{upstreams 80}}"
  staff:
    image: localhost/named:1
    labels:
      caddy: staff.test
      caddy.import: staff ada
      caddy.reverse_proxy: "{{upstreams 80}}"
  unconverted-target:
    image: localhost/named:1
    labels:
      caddy: unconverted-target.test
      caddy.import: to-login
networks:
  default: {name: edge, external: true}
