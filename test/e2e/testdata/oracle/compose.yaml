# Runs under Docker and under Starling. The test creates the mounted files.
services:
  plain:
    image: &witness localhost/witness:1
    restart: always
    networks: [front]
  tuned:
    image: *witness
    restart: always
    networks: {front: {aliases: [nickname]}, back: {}}
    hostname: tuned
    ports: ["18084:8080"]
    entrypoint: []
    user: "1000:1000"
    group_add: ["44"]
    working_dir: /seen
    environment: {EMPTY: "", TEXT: "two words", FROM_IMAGE: replaced}
    mem_limit: 64m
    cpus: 0.5
    pids_limit: 100
    ulimits: {nofile: {soft: 2000, hard: 3000}}
    sysctls: {net.core.somaxconn: 777}
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    read_only: true
    shm_size: 8m
    stop_signal: SIGUSR1
  files:
    image: *witness
    restart: always
    networks: [back]
    hostname: files
    command: [other, arguments]
    tmpfs: ["/seen/tmp:size=1m", "/seen/tmp-own:exec,size=1m,mode=0700,uid=1000"]
    secrets: [token]
    volumes:
      - ./tree:/seen/read-only:ro
      - ./written:/seen/writable
      - ./many:/seen/many:ro
      - ./key:/seen/key:ro
      - ./store:/seen/store
      - ./empty:/seen/empty
      - ./missing:/seen/missing
      - of-root:/seen/of-root
      - of-user:/seen/of-user
      - new:/seen/new
  sealed:
    image: *witness
    restart: always
    hostname: sealed
    network_mode: none
  guest:
    image: *witness
    restart: always
    environment: {PORT: "8081"}
    network_mode: service:files
  mail:
    image: *witness
    restart: always
    networks: {front: {}}
    deploy: {replicas: 2}
  short:
    image: *witness
    restart: always
    networks: {front: {aliases: [second.corp.test]}}
    hostname: first.corp.test
  agent:
    image: *witness
    restart: always
    environment: {PORT: "18085"}
    network_mode: host
networks: {front: {}, back: {}}
volumes: {of-root: {}, of-user: {}, new: {}}
secrets: {token: {file: ./token}}
