"""A small web server for the scripts of the healthy workloads."""
import signal
import socket
import socketserver
import sys
from http.server import BaseHTTPRequestHandler


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128


def stop(*_):
    print("shutting down")
    sys.exit()


def serve(routes, other=(404, "not found")):
    """Serves port 8080. An answer is (status, body, header pairs...), or a function that returns one. A body may be a generator."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            answer = routes.get(self.path, other)
            status, body, *headers = answer() if callable(answer) else answer
            self.send_response(status)
            for header in {"Content-Type": "text/plain", **dict(headers)}.items():
                self.send_header(*header)
            self.end_headers()
            for part in [body] if isinstance(body, str) else body:
                self.wfile.write(part.encode())

        do_POST = do_GET

    signal.signal(signal.SIGTERM, stop)
    Server(("::", 8080), Handler).serve_forever()
