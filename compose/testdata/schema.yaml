# The samples of TestEveryKeyOfTheSpecificationIsAccountedFor. The folder schema has the files that they name.
base:
  services:
    web: {image: web, expose: [80]}
    db: {image: db, restart: always, expose: [5432], volumes: ["data:/data"], networks: [default, back], secrets: [key], configs: [text]}
    cache: {image: cache, restart: always, expose: [6379], volumes: ["other:/other"], user: cache, models: [llm],
      networks: [back]}
  volumes: {data: {}, other: {}}
  networks: {back: {}}
  secrets: {key: {environment: PASSWORD}, other: {file: two}}
  configs: {text: {content: text}, other: {file: two}}
  models: {llm: {model: llm}}

names:
  services.*: web
  depends_on.*: db
  networks.*: back
  volumes.*: data
  secrets.*: key
  configs.*: text
  models.*: llm
  ulimits.*: nofile
  sysctls.*: net.core.somaxconn
  storage_opt.*: size

# "KEY needs" adds keys beside that one alone, or with (none) removes them.
beside:
  build: {context: .}
  configs.[]: {source: text}
  secrets.[]: {source: key}
  depends_on.*: {condition: service_healthy}
  devices.[]: {source: /dev/one, target: /dev/one}
  secrets.*.file needs: {environment: (none)}
  configs.*.file needs: {content: (none)}
  configs.*.environment needs: {content: (none)}
  update_config needs: {replicas: 7}
  reservations.devices.[]: {capabilities: [gpu]}
  env_file.[]: {path: one}
  extends: {service: cache}
  extends.file needs: {service: base}
  healthcheck: {test: [CMD, check]}
  include.[]: {path: included.yaml}
  ports.[]: {target: 80, published: "8080"}
  post_start.[]: {command: [hook]}
  pre_start.[]: {command: [hook]}
  pre_stop.[]: {command: [hook]}
  provider: {type: cloud}
  ulimits.*: {soft: 1, hard: 9}
  volumes.[]: {type: volume, source: data, target: /data}
  volumes.[].bind needs: {type: bind, source: ./missing}
  volumes.[].tmpfs needs: {type: tmpfs, source: ""}
  volumes.[].image needs: {type: image, source: image}
  watch.[]: {path: ., action: sync, target: /app}
  exec: {command: [hook]}
  cpu_period needs: {cpu_quota: 50000}
  reservations needs: {limits: {cpus: 8, memory: 1g}}
  mem_reservation needs: {mem_limit: 1g}
  restart_policy: {condition: on-failure}

values:
  name: [first, second]
  version: ["3.8"]
  include.[]: [included.yaml]
  include.[].path: [included.yaml]
  include.[].path.[]: [included.yaml]
  include.[].env_file: [three]
  include.[].env_file.[]: [three]
  include.[].project_directory: [.]
  extends: [cache]
  extends.service: [cache]
  extends.file: [base.yaml]
  cap_add.[]: [NET_ADMIN, SYS_TIME]
  cap_drop.[]: [CHOWN, KILL]
  configs.[]: [text, other]
  configs.[].source: [text, other]
  secrets.[]: [key, other]
  secrets.[].source: [key, other]
  uid: ["3", "5"]
  gid: ["3", "5"]
  configs.[].mode: [0o400, 0o440]
  secrets.[].mode: [0o400, 0o440]
  cpu_quota: [30000, 50000]
  cpu_period: [30000, 50000]
  devices.[]: [/dev/one, /dev/two]
  devices.[].source: [/dev/one, /dev/two]
  devices.[].target: [/dev/two, /dev/three]
  permissions: [r, rw]
  reservations.devices.[]: []
  capabilities.[]: [gpu, compute]
  driver: [nvidia, amd]
  dns: [192.0.2.1, 192.0.2.2]
  dns.[]: [192.0.2.1, 192.0.2.2]
  env_file.[].format: [raw]
  extra_hosts.*: [192.0.2.1, 192.0.2.2]
  extra_hosts.*.[]: [192.0.2.1, 192.0.2.2]
  extra_hosts.[]: ["one:192.0.2.1", "two:host-gateway"]
  environment.[]: [A=1, A=2, one]
  args.[]: [A=1, A=2, one]
  ssh.[]: [default, key=one]
  additional_contexts.[]: [a=one, a=two]
  sysctls.[]: [net.core.somaxconn=3, net.core.somaxconn=0]
  mem_limit: [64m, 128m]
  mem_reservation: [64m, 128m]
  memory: [64m, 128m]
  storage_opt.*: [64m, 128m]
  network_mode: [host, none, bridge, "service:db", "container:other"]
  pid: [host, "service:db"]
  ipc: [host, none, private, shareable, "service:db"]
  models.[]: [llm]
  networks.[]: [back]
  ipv4_address: [192.0.2.1]
  ipv6_address: ["2001:db8::1"]
  platform: [linux/amd64, linux/arm64, windows/amd64]
  pull_policy: [always, never, build, missing, daily, weekly]
  runtime: [runc, crun]
  security_opt.[]: ["no-new-privileges:false", "seccomp:unconfined", "apparmor:strict"]
  stop_grace_period: [3s, 5s]
  stop_signal: [SIGINT, HUP, "15"]
  interval: [3s, 5s]
  timeout: [3s, 5s]
  start_period: [3s, 5s]
  start_interval: [3s, 5s]
  delay: [3s, 5s]
  monitor: [3s, 5s]
  window: [3s, 5s]
  test.[]: [NONE]
  tmpfs: [/one, "/one:size=1m"]
  tmpfs.[]: [/one, "/one:size=1m"]
  volumes.[].tmpfs: []
  volumes.[]: ["data:/one", "data:/one:ro", "./one:/one", "/one:/one", /one]
  volumes.[].type: [volume, bind, tmpfs, cluster, npipe, image]
  volumes.[].source: [data, other]
  propagation: [rshared]
  volumes_from.[]: [db, "db:ro"]
  working_dir: [/one, /two]
  depends_on.[]: [db, cache]
  links.[]: [db, "db:other"]
  host_ip: [127.0.0.1, 192.0.2.1]
  protocol: [udp, sctp]
  ports.[].mode: [host]
  deploy.mode: [global, replicated-job, global-job]
  endpoint_mode: [vip]
  failure_action: [pause, continue]
  update_config.order: [start-first]
  depends_on.*.restart: [true]
  restart: ["no", on-failure, "on-failure:3", sometimes]
  restart_policy.condition: [none, on-failure]
  constraints.[]: [node.labels.a==b, node.labels.a!=b]
  max_replicas_per_node: [1, 3]
  secrets.*.environment: [one, two]
  configs.*.environment: [one, PASSWORD]
  file: [two]

same:
  # Docker Compose ignores these too, when it runs a project on Linux.
  version: It is obsolete.
  attach: It chooses the output of `up` in a terminal.
  develop.**: It is for `compose watch`.
  ports.[].name: It is for readers.
  ports.[].app_protocol: It is for readers.
  ports.[].mode="": The modes are Swarm's.
  ports.[].mode="0": The modes are Swarm's.
  ports.[].mode="0s": The modes are Swarm's.
  consistency: It is for Docker Desktop.
  networks.*.attachable: It is for Swarm's networks.
  configs.*.name: It counts only for an external one.
  secrets.*.name: It counts only for an external one.
  profiles.[]: The service is off in any profile that is not selected.

  # These values are Docker's defaults.
  include.[].project_directory=".": It is the file's directory.
  build.dockerfile="": It means Dockerfile.
  build.dockerfile_inline="": It means the file.
  secrets.[].target="": It means the secret's name.
  build.tags.[]="": It names no tag.
  cgroup="private": It is the default.
  command=[]: The engine takes the image's command.
  create_host_path=true: It is the default.
  depends_on.*.required=true: It is the default.
  env_file.[].required=true: It is the default.
  enable_ipv4=true: It is the default.
  gpus.[].capabilities.[]="gpu": Compose adds it.
  healthcheck.interval="0": The engine takes the image's, or its default.
  healthcheck.retries=0: The engine takes the image's, or its default.
  healthcheck.start_period="0": The engine takes the image's, or its default.
  healthcheck.timeout="0": The engine takes the image's, or its default.
  init=false: It is the default.
  ipc="private": It is the default.
  max_attempts=0: It means no limit.
  ports.[].protocol="": It means TCP.
  ports.[].published=0: It means any port.
  pull_policy="missing": It is the default.
  recursive="enabled": It is the default.
  networks.*={}: It joins the network, as null does.
  aliases.[]="": It is no name.
  extra_hosts.*=[]: It has no address.
  storage_opt.*=0: It means no limit.
  use_service_name_alias=true: It is the default.
  volumes.*.driver_opts.*="": The local driver mounts nothing without a device.

  # Another line names these.
  models.**: The services that use a model get the line.
  ipc="shareable": The service that shares it gets the line.

  # Docker refuses these, and they can do no harm.
  configs.*.environment="0": A note says that the variable is not set.
  configs.*.environment="0s": A note says that the variable is not set.
  expose.[]="0s": Others reach all ports anyway.
  gpus.[].capabilities.[]="": A GPU comes with all its capabilities.
  gpus.[].capabilities.[]="0": A GPU comes with all its capabilities.
  gpus.[].capabilities.[]="0s": A GPU comes with all its capabilities.

  # The guide lists these as differences.
  enable_ipv6: Every pod has IPv6.
  selinux: Containers have no label.
  start_interval: The first probes follow sooner anyway.
  environment.[]="": A variable without a value leaves that of the image.
  environment.[]="0": A variable without a value leaves that of the image.
  environment.[]="0s": A variable without a value leaves that of the image.
