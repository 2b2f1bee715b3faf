# Scripts with the habits of web applications. The type healthyWorkload in healthy_workload_test.go describes the fields.

- name: logins # people mistype their passwords
  port: 8080
  python: |
    import itertools, web
    attempts = itertools.count()
    def login():
        if next(attempts) % 12 == 0:
            return 200, "login accepted"
        print('ERROR password authentication failed for user "alice": permission denied')
        return 401, "login refused"
    web.serve({"/login": login})
  visits: [{method: POST, path: /login, times: 4, body: login}]
  proof: {logs: '/login HTTP/1.1" 200'}

- name: tracebacks # prints a stack trace for bad input
  port: 8080
  python: |
    import traceback, web
    def avatar():
        try:
            return 200, open("/app/nobody.png").read()
        except OSError:
            traceback.print_exc()
            return 400, "no such avatar"
    web.serve({"/": (200, "welcome"), "/avatar": avatar})
  visits: [{path: /, status: 200}, {path: /avatar, times: 3, status: 400}]

- name: forum # logs what visitors search for
  port: 8080
  python: |
    import web
    def search():
        for words in "no space left on device", "fatal: out of memory", "connection refused", "too many open files":
            print("search:", words)
        return 200, "3 threads"
    web.serve({"/search": search})
  visits: [{path: /search, status: 200}]

- name: api # has no front page, and only bots come
  port: 8080
  python: |
    import web
    web.serve({"/v1/items": (200, "[]")}, other=(404, "no such endpoint"))
  visits: [{path: /, status: 404, body: no such endpoint}]

- name: private # nobody logs in
  port: 8080
  python: |
    import web
    web.serve({}, other=(401, "log in first", ("WWW-Authenticate", "Basic")))
  visits: [{path: /, status: 401, body: log in first}]

- name: limited # slows down a scraper
  port: 8080
  python: |
    import web
    web.serve({"/": (200, "welcome"), "/prices": (429, "too many requests", ("Retry-After", "60"))})
  visits: [{path: /, status: 200}, {path: /prices, times: 12, status: 429}]

- name: chat # visitors give up long polls
  port: 8080
  python: |
    import time, web
    def poll():
        time.sleep(25)
        return 200, "no news"
    web.serve({"/": (200, "welcome"), "/poll": poll})
  visits: [{path: /, status: 200}, {path: /poll, times: 12, leave: 2s}]

- name: events # visitors leave an endless stream, which breaks its pipe
  port: 8080
  python: |
    import time, web
    def ticks():
        while True:
            yield "data: tick\n\n"
            time.sleep(1)
    web.serve({"/events": lambda: (200, ticks(), ("Content-Type", "text/event-stream"))})
  visits: [{path: /events, times: 3, leave: 2s}]
  proof: {logs: '/events HTTP/1.1" 200'}

- name: reports # each one takes seconds
  port: 8080
  python: |
    import time, web
    def report():
        time.sleep(4)
        print("WARN slow query: 4000 ms")
        return 200, "sales"
    web.serve({"/report": report})
  visits: [{path: /report, times: 2, status: 200}]

- name: moved # redirects everything
  port: 8080
  python: |
    import web
    web.serve({}, other=(301, "moved", ("Location", "http://nginx.test/")))
  visits: [{path: /, status: 301}, {method: POST, path: /contact, status: 301}]

- name: uploads # has an empty volume, and a config that it reads only on demand
  port: 8080
  volume: true
  files: {mail.conf: "from = shop@example.com"}
  python: |
    import os, web
    def gallery():
        with open("/tmp/session", "w") as session:
            session.write("alice")
        return 200, "%d pictures" % len(os.listdir("/data"))
    web.serve({"/": gallery})
  visits: [{path: /, status: 200, body: pictures}]

- name: debuggable # declares a port that is closed, and that nothing calls
  port: 8080
  ports: "debug: 5005"
  shell: exec busybox httpd -f -p 8080 -h /app
  files: {index.html: welcome}
  visits: [{path: /, status: 200}]

- name: prepared # an init container writes its page, and a sidecar has nothing to do
  port: 8080
  volume: true
  containers: |
    setup: {role: init, $BASE, command: [/bin/sh, -c, "ls /data/index.html || echo welcome >/data/index.html"]},
    shipper: {role: sidecar, $BASE, command: [/bin/sh, -c, "while sleep 5; do echo warning: nothing to ship; done"]}
  shell: exec busybox httpd -f -p 8080 -h /data
  visits: [{path: /, status: 200, body: welcome}]

- name: seasonal # is scaled to 0
  port: 8080
  spec: "replicas: 0"
  shell: exec busybox httpd -f -p 8080
  proof: {why: scaled to 0}

- name: retired # is stopped
  port: 8080
  shell: exec busybox httpd -f -p 8080
  then: stop
  proof: {why: is stopped}

- name: wiki # falls asleep between visits, and takes a while to wake
  port: 8080
  volume: true
  spec: "sleep: 10s"
  python: |
    import os, time, web
    print("resumed" if os.path.exists("/data/pages") else "installed")
    os.makedirs("/data/pages", exist_ok=True)
    time.sleep(3)
    web.serve({"/": (200, "welcome")})
  pause: 30s
  visits: [{path: /, status: 200}]
  proof: {logs: resumed}
