# What the random projects of TestComposeAgainstDocker are made of.
files:
  .env: {mode: 0o600, content: "WORD=a word\nZERO=0\nEMPTY=\nAPI_TOKEN='to$ken'\n"}
  service.env: {mode: 0o644, content: "FROM_FILE=\"quoted ${WORD}\" # remark\nFROM_IMAGE=file\nBLANK=\n"}
  conf/plain: {mode: 0o644, content: plain}
  conf/private: {mode: 0o640, owner: 1000, content: private}
  conf/sub/run: {mode: 0o755, content: "#!"}
  conf/.gitkeep: {mode: 0o644}
  token: {mode: 0o440, owner: 1000, content: "token\n"}
  part/compose.yaml: {mode: 0o644, content: "secrets: {included: {environment: PART_PASSWORD}}"}
  part/.env: {mode: 0o600, content: "PART_PASSWORD=of the part"}

project:
  include: [part/compose.yaml]
  volumes: {data: {}, other: {}}
  networks: {front: {}, back: {}}
  secrets: {file: {file: ./token}, variable: {environment: API_TOKEN}}
  configs: {file: {file: ./conf/plain}, content: {content: "a ${WORD} for $$5\n"}, variable: {environment: WORD}}

keys:
  user: ["0", "${ZERO}:${ZERO}", "1000", "1000:44", node, "node:video", "${EMPTY}:44", "1234:${EMPTY}", "${EMPTY}:${EMPTY}", ""]
  group_add: [[], [0], ["44", 7], [video]]
  working_dir: [/seen, /new/directory, ""]
  entrypoint: [[], "", [run, ""], "run 'two words' ${WORD}", null]
  command: [[], "", ["0", "false", ""], 'say "${WORD}" $$HOME \"', ["${API_TOKEN}", "${EMPTY}"], null]
  environment:
    - {ZERO: 0, "OFF": false, BLANK: "", FROM_IMAGE: "", dotted.name: "1.10"}
    - [WORD, MISSING, "URL=postgres://shop:${API_TOKEN}@db/shop", "LINES=one\ntwo", "EQUAL=a=b", "HOME=/elsewhere"]
    - {FROM_IMAGE: null, EMPTY: null, DEFAULT: "${MISSING:-$$x}", REFERENCE: "$${secret/variables:WORD}"}
  env_file: [service.env, [{path: missing.env, required: false}], [{path: service.env, format: raw}]]
  hostname: [host, host.example.test]
  extra_hosts: [["far:192.0.2.1"], {far: "2001:db8::1"}]
  networks: [[front], [front, back], {back: {aliases: [nick.name]}, default: null}]
  init: [true, false]
  tty: [false, true]
  cap_add: [[], [NET_ADMIN], [cap_net_raw]]
  cap_drop: [[], [ALL], [CHOWN]]
  security_opt: [["no-new-privileges:true"], ["no-new-privileges:false"], ["seccomp=unconfined"]]
  mem_limit: [0, 64m, 100000000]
  cpus: [0, 0.5, "1.25"]
  pids_limit: [0, -1, 100]
  shm_size: [0, 8m]
  ulimits: [{core: 0}, {nofile: {soft: 2000, hard: 3000}}, {nproc: 500, stack: {soft: 4194304, hard: -1}}]
  sysctls: [{net.ipv4.ip_unprivileged_port_start: 0}, [net.ipv4.ip_unprivileged_port_start=1024], {net.core.somaxconn: 0}]
  stop_signal: [SIGINT, QUIT, sigusr1, "15"]
  stop_grace_period: [20s]
  restart: ["no", always, unless-stopped, on-failure, "on-failure:0"]
  x-on-loss: [wait, failover]
  stdin_open: [false, false, true]
  scale: [1, 1, 1, 2]
  tmpfs: [/seen/tmp, ["/seen/tmp:size=1m,mode=0700,uid=1000"], /seen/of-root]
  volumes:
    - ["data:/seen/of-user", "./conf:/conf:ro"]
    - ["other:/seen/of-root:nocopy", "./conf/private:/private:ro,z", "/srv/media:/media:ro"]
    - ["./missing:/missing", "./conf/sub:/sub:cached"]
    - [{type: tmpfs, target: /seen/tmp-long, tmpfs: {size: 0, mode: 0}}, {type: volume, source: other, target: /other, read_only: true}]
  secrets:
    - [file, variable, included]
    - [{source: variable, target: /etc/token, mode: 0o400}]
    - [{source: file, target: renamed, uid: "70", mode: 0o400}]
  configs:
    - [file, content, variable]
    - [{source: content, target: /etc/app/content, mode: 0o555}]
  healthcheck: [{test: [CMD, check, "${WORD}", ""]}, {test: [CMD-SHELL, "check $$PORT"]}, {disable: true}, {test: [NONE]}]
  post_start:
    - [{command: "warm '${WORD}'"}]
    - [{command: [first], user: "0", working_dir: /seen}, {command: [second], environment: {ZERO: 0, FROM_IMAGE: hook}}]
  pre_stop:
    - [{command: [dump], user: nobody}]
    - [{command: [first]}, {command: [second], environment: ["TOKEN=${API_TOKEN}"]}]
  pre_start:
    - [{command: [migrate, "${WORD}"]}]
    - [{command: [first], user: "0", environment: {ONLY: hook}}, {command: [second], working_dir: /seen}]
