# Debian's programs. The type healthyWorkload in healthy_workload_test.go describes the fields.

- name: nginx # logs an error for each missing file and each refused visitor
  port: 8080
  shell: exec /usr/sbin/nginx -e stderr -c /app/nginx.conf
  files:
    index.html: welcome
    nginx.conf: |
      daemon off; pid /tmp/pid; error_log stderr notice; events {}
      http {
        access_log /tmp/access.log;
        client_body_temp_path /tmp/a; proxy_temp_path /tmp/b; fastcgi_temp_path /tmp/c; uwsgi_temp_path /tmp/d; scgi_temp_path /tmp/e;
        server { listen [::]:8080; root /app; location /admin { deny all; } }
      }
  visits: [{path: /, status: 200, body: welcome}, {path: /admin, status: 403}]

- name: haproxy # its spare server is switched off
  port: 8080
  spec: "dependsOn: [deployment/nginx]"
  shell: exec /usr/sbin/haproxy -db -f /app/haproxy.cfg
  files:
    haproxy.cfg: |
      global
        maxconn 100
      listen front
        bind :::8080
        mode http
        log stdout format raw daemon
        option httplog
        server main nginx:8080
        server spare 127.0.0.1:8081 check backup
  visits: [{path: /, status: 200, body: welcome}]

- name: lighttpd # has downloads but no front page, and logs to a file
  port: 8080
  shell: exec /usr/sbin/lighttpd -D -f /app/lighttpd.conf
  files:
    notes.txt: release notes
    lighttpd.conf: |
      server.document-root = "/app"
      server.port = 8080
      server.upload-dirs = ("/tmp")
      server.errorlog = "/tmp/error.log"
      debug.log-file-not-found = "enable"
  visits: [{path: /notes.txt, status: 200, body: release notes}, {path: /, status: 403}]

- name: busybox # listens only on IPv4, prints nothing, and answers a bot's POST with 501
  port: 8080
  shell: exec busybox httpd -f -p 0.0.0.0:8080 -h /app
  files: {index.html: welcome}
  visits: [{path: /, status: 200, body: welcome}]

- name: gunicorn # recycles its workers, and answers a rare bad input with 500
  port: 8080
  shell: exec gunicorn --chdir /app --bind [::]:8080 --max-requests 100 --timeout 120 --access-logfile - shop:app
  files:
    shop.py: |
      def app(request, respond):
          page = int(request["QUERY_STRING"] or 1)
          respond("200 OK" if request["PATH_INFO"] == "/" else "404 Not Found", [])
          return [b"page %d" % page]
  visits: [{path: "/?2", times: 20, status: 200, body: page 2}, {path: "/?two", status: 500}]

- name: prometheus # redirects its front page, and rejects mistyped queries
  port: 9090
  volume: true
  shell: exec prometheus --config.file /app/prometheus.yml --storage.tsdb.path /data
  files:
    prometheus.yml: "scrape_configs: [{job_name: self, scrape_interval: 15s, static_configs: [{targets: ['127.0.0.1:9090']}]}]"
  visits:
    - {path: "/api/v1/query?query=up", status: 200, body: success}
    - {path: "/api/v1/query?query=sum(", status: 400}
    - {path: /, status: 302}

- name: etcd # warns about its settings, and has its port for peers only on the loopback
  port: 2379
  volume: true
  shell: exec etcd --data-dir /data/etcd --listen-client-urls http://[::]:2379 --advertise-client-urls http://etcd:2379
  visits: [{path: /version, status: 200, body: etcdserver}, {path: /, status: 404}]

- name: postgres # logs ERROR and FATAL for the mistakes of its clients
  port: 5432
  volume: true
  shell: |
    export PATH=$PATH:$(echo /usr/lib/postgresql/*/bin | tr " " :) PGDATA=/data/pg
    initdb -N && echo host all all all trust >>$PGDATA/pg_hba.conf
    exec postgres -h "*" -k ""
  proof: {logs: duplicate key value}

- name: psql # relies on a unique index to skip duplicates, and mistypes a login
  spec: "dependsOn: [deployment/postgres]"
  shell: |
    export PATH=$(echo /usr/lib/postgresql/*/bin | tr " " :):$PATH PGHOST=postgres PGDATABASE=postgres
    while sleep 5; do
      psql -At -c "create table if not exists t (n serial unique)" -c "insert into t default values" -c "insert into t values (1)" \
        -c "select count(*) || ' rows' from t"
      psql -U alcie -c ""
    done
  proof: {logs: 5 rows}

- name: redis # warns at its start, forks to save, and keeps its files outside of a volume
  port: 6379
  shell: exec redis-server --dir /tmp --save 10 1 --protected-mode no
  proof: {logs: Background saving terminated with success}

- name: redis-cli # blocks on a queue that is mostly empty
  spec: "dependsOn: [deployment/redis]"
  shell: while sleep 1; do redis-cli -h redis blpop queue 12; echo "poll $(redis-cli -h redis incr polls) timed out"; done
  proof: {logs: poll 3 timed out}

- name: memcached # is full, and evicts
  port: 11211
  shell: exec memcached -m 2 -t 1 -vv
  proof: {logs: STORED}

- name: mosquitto # its clients vanish without a goodbye
  port: 1883
  shell: exec /usr/sbin/mosquitto -c /app/mosquitto.conf
  files: {mosquitto.conf: "listener 1883\nallow_anonymous true\n"}
  proof: {logs: as sensor}
