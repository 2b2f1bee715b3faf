# Each member is healthy only while a majority of them reach each other by name. The programs are the machine's.
name: etcd
x-member: &member
  image: localhost/hello:1
  entrypoint: [/usr/bin/sh, -c]
  command:
    - >-
      exec /usr/bin/etcd --name $$NAME --data-dir /data/etcd
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$$NAME:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$$NAME:2379
      --initial-cluster a=http://a:2380,b=http://b:2380,c=http://c:2380
  healthcheck: {test: [CMD, /usr/bin/etcdctl, endpoint, health], interval: 2s, timeout: 3s, retries: 1}
  restart: always
services:
  a: {<<: *member, environment: {NAME: a}, volumes: [&usr "/usr:/usr:ro", &lib "/lib:/lib:ro", &lib64 "/lib64:/lib64:ro", "aa:/data"]}
  b: {<<: *member, environment: {NAME: b}, volumes: [*usr, *lib, *lib64, "bb:/data"]}
  c: {<<: *member, environment: {NAME: c}, volumes: [*usr, *lib, *lib64, "cc:/data"]}
volumes: {aa: {}, bb: {}, cc: {}}
