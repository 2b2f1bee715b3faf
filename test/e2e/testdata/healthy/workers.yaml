# Scripts with the habits of workers and jobs. The type healthyWorkload in healthy_workload_test.go describes the fields.

- name: importer # retries at its start, and then counts its errors
  shell: |
    for attempt in 1 2 3 4; do echo "ERROR connect to 127.0.0.1:5432: connection refused, retrying"; sleep 3; done
    while sleep 3; do echo "import $((n += 1)): 0 errors, 0 failed, timeout=30s, error=null"; done
  proof: {logs: "import 10:"}

- name: recycler # exits with 0 after each batch
  volume: true
  shell: echo >>/data/batches; echo "batch $(wc -l </data/batches)"; sleep 12
  proof: {logs: batch 4}

- name: cruncher # always computes at its small limit
  container: "resources: {cpu: 30m}"
  shell: while true; do i=0; while [ $((i += 1)) -lt 20000 ]; do true; done; echo "chunk $((n += 1)) done"; done
  proof: {logs: chunk 5 done}

- name: optional # looks for a server that it can do without, whose name is like that of another
  shell: while sleep 3; do getent hosts redis2.default.svc.cluster. || echo "round $((n += 1)) without redis2, name or service not known"; done
  proof: {logs: round 5 without}

- name: spool # its volume fills and empties
  volume: true
  shell: |
    while true; do
      for mail in $(seq 30); do echo hello >/data/$mail.eml; done
      sleep 45; rm /data/*.eml && echo all sent; sleep 70
    done
  proof: {logs: all sent}

- name: thumbnails # keeps its own cache nearly full, and overfills memcached
  spec: "dependsOn: [deployment/memcached]"
  mounts: "cache: {path: /cache, tmpfs: 1Mi}"
  python: |
    import itertools, socket, time
    time.sleep(5)
    server = socket.create_connection(("memcached", 11211))
    for n in itertools.count():
        with open("/cache/%d" % (n % 10), "wb") as file:
            file.write(bytes(100000))
        server.sendall(b"set %d 0 0 100000\r\n%s\r\n" % (n, bytes(100000)))
        print("cache miss", n, server.recv(99).decode().strip())
        time.sleep(1)
  proof: {logs: cache miss 40 STORED}

- name: sensor # connects to its broker only briefly
  spec: "dependsOn: [deployment/mosquitto]"
  python: |
    import itertools, socket, time
    time.sleep(5)
    for n in itertools.count():
        with socket.create_connection(("mosquitto", 1883)) as broker:
            broker.sendall(b"\x10\x12\0\4MQTT\4\2\0\x3c\0\6sensor")
            if broker.recv(4) == b"\x20\2\0\0":
                print("check-in", n, "accepted; connection closed")
        time.sleep(4)
  proof: {logs: check-in 5 accepted}

- name: archive # sleeps, since nobody calls it
  port: 8080
  spec: "sleep: 10s"
  shell: exec busybox httpd -f -p 8080
  proof: {status: asleep}

- name: mirror # a run outlasts the next scheduled time
  kind: Job
  spec: "schedule: '* * * * *'"
  shell: echo copying; sleep 900
  then: job run
  proof: {logs: copying, get -o yaml: "skipped:"}

- name: cleanup # prints nothing
  kind: Job
  spec: "schedule: '* * * * *'"
  shell: find /tmp -type f -delete
  proof: {get -o yaml: "state: succeeded"}

- name: migrate # succeeds with warnings
  kind: Job
  shell: |
    echo "DeprecationWarning: the option --legacy will be removed" >&2
    echo 'ERROR: relation "orders" already exists, skipping' >&2
  proof: {get -o yaml: "state: succeeded"}
