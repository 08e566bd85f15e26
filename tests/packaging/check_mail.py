"""Runs "PROGRAM notify test" against a mail server on loopback, and prints the message that the server received."""

from __future__ import annotations

import os
import socketserver
import subprocess
import sys
import threading


class MailHandler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(b"220 localhost\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 Send the message\r\n")
                while (content := self.rfile.readline()) not in (b".\r\n", b""):
                    print(content.decode().rstrip())
            self.wfile.write(b"221 Bye\r\n" if line.startswith(b"QUIT") else b"250 OK\r\n")


def main(program: str) -> int:
    with socketserver.TCPServer(("127.0.0.1", 0), MailHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        target = {"URL": f"smtp://127.0.0.1:{server.server_address[1]}", "FROM": "fleet@example.com", "TO": '["ops@example.com"]'}
        variables = {f"ANALYTICS__NOTIFICATIONS__MAIL__{key}": value for key, value in target.items()}
        return subprocess.run([program, "notify", "test", "mail"], env={**os.environ, **variables}, timeout=60).returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
