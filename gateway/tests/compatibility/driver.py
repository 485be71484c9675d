"""Serves the `create_order` function in the first argument over HTTP, so that a test can call it."""

import inspect
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

example = {}
exec(sys.argv[1], example)
create_order = example["create_order"]


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        # The test deserializes the response as a Rust `Result`.
        try:
            arguments = {name: order[name] for name in inspect.signature(create_order).parameters if name in order}
            result = {"Ok": create_order(**arguments)}
        except Exception as error:
            result = {"Err": f"{type(error).__name__}: {error}"}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())


class Server(ThreadingHTTPServer):
    request_queue_size = 64


server = Server(("127.0.0.1", 0), Handler)
print(f"listening on 127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
