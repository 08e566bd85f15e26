"""Tests get-kafka.sh against a mirror on the loopback interface."""

import hashlib
import io
import os
import shutil
import subprocess
import tarfile
import tempfile
import textwrap
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parent.parent
CURRENT = "/kafka/4.4.0/kafka_2.13-4.4.0.tgz"
OLDEST = "/kafka/2.2.2/kafka_2.12-2.2.2.tgz"
ZOOKEEPER = "/zookeeper/zookeeper-3.5.10/apache-zookeeper-3.5.10-bin.tar.gz"


def archive(*names):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as tar:
        for name in names:
            tar.addfile(tarfile.TarInfo(f"top/{name}"))
    return content.getvalue()


def gpg_checksum(path, content):
    groups = " ".join(textwrap.wrap(hashlib.sha512(content).hexdigest().upper(), 8))
    return textwrap.fill(f"{Path(path).name}: {groups}", 80, subsequent_indent=" " * 22, break_on_hyphens=False).encode()


class GetKafkaTests(unittest.TestCase):
    def setUp(self):
        self.files = {
            CURRENT: archive("libs/kafka_2.13-4.4.0.jar"),
            OLDEST: archive("libs/kafka_2.12-2.2.2.jar", "libs/zookeeper-3.4.13.jar"),
            ZOOKEEPER: archive("lib/zookeeper-3.5.10.jar", "lib/netty-common.jar", "lib/jetty.jar"),
        }
        for path in (CURRENT, OLDEST):
            self.files[f"{path}.sha512"] = gpg_checksum(path, self.files[path])
        self.files[f"{ZOOKEEPER}.sha512"] = f"{hashlib.sha512(self.files[ZOOKEEPER]).hexdigest()}  {Path(ZOOKEEPER).name}\n".encode()
        self.requests = []
        self.mirror = self.serve()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.clone = Path(folder.name, "a clone")
        self.cache = self.clone / ".run/kafka"
        for script in ("tests/get-kafka.sh", "tests/runner/common.sh", "tests/runner/packages.sh", "deploy/scripts/requirements.sh"):
            (self.clone / script).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / script, self.clone / script)

    def serve(self):
        files, requests = self.files, self.requests

        class Mirror(BaseHTTPRequestHandler):
            def do_GET(self):
                requests.append(self.path)
                self.send_response(200 if self.path in files else 404)
                self.end_headers()
                self.wfile.write(files.get(self.path, b""))

            def log_message(self, *_):
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Mirror)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def run_script(self, *options, **variables):
        environment = {"PATH": os.environ["PATH"], "APACHE_MIRROR": self.mirror, **variables}
        run = subprocess.run([self.clone / "tests/get-kafka.sh", *options], env=environment, capture_output=True, text=True, timeout=120)
        return run, dict(line.split("=", 1) for line in run.stdout.splitlines())

    def test_a_plain_clone_downloads_each_distribution_once(self):
        run, folders = self.run_script()
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertEqual(["kafka_2.13-4.4.0.jar"], os.listdir(Path(folders["ANALYTICS_TEST_KAFKA"], "libs")))
        self.assertCountEqual(["kafka_2.12-2.2.2.jar", "zookeeper-3.5.10.jar", "netty-common.jar"],
                              os.listdir(Path(folders["ANALYTICS_TEST_OLD_KAFKA"], "libs")))
        self.assertEqual(folders, self.run_script()[1])
        self.assertCountEqual(self.files, self.requests)

    def test_the_oldest_distribution_can_be_omitted(self):
        run, folders = self.run_script("--current")
        self.assertEqual((0, ["ANALYTICS_TEST_KAFKA"]), (run.returncode, list(folders)))
        self.assertCountEqual([CURRENT, f"{CURRENT}.sha512"], self.requests)

    def test_a_damaged_archive_is_refused_and_downloaded_again_by_the_next_run(self):
        intact = self.files[CURRENT]
        self.files[CURRENT] = intact[:-1]
        run, folders = self.run_script()
        self.assertEqual(1, run.returncode)
        self.assertIn(f"{CURRENT} does not match its SHA-512 checksum", run.stderr)
        self.assertEqual(["ANALYTICS_TEST_OLD_KAFKA"], list(folders))
        self.assertEqual(["2.2.2"], os.listdir(self.cache))
        self.files[CURRENT] = intact
        self.assertEqual(0, self.run_script()[0].returncode)

    def test_the_next_mirror_is_used_only_for_a_missing_or_damaged_archive(self):
        for path in (CURRENT, OLDEST):
            self.files[f"/first{path}.sha512"] = self.files[f"{path}.sha512"]
        self.files[f"/first{CURRENT}"] = self.files[CURRENT]
        self.files[f"/first{OLDEST}"] = self.files[OLDEST][:-1]
        run, _ = self.run_script(APACHE_MIRROR=f"{self.mirror}/first {self.mirror}")
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertCountEqual(["2.2.2", "4.4.0"], os.listdir(self.cache))
        self.assertEqual([OLDEST, ZOOKEEPER], [path for path in self.requests if path in (CURRENT, OLDEST, ZOOKEEPER)])

    def test_a_missing_file_leaves_no_partial_distribution(self):
        for path in (OLDEST, f"{OLDEST}.sha512", ZOOKEEPER):
            with self.subTest(path):
                content = self.files.pop(path)
                run, _ = self.run_script()
                self.files[path] = content
                self.assertEqual(1, run.returncode)
                self.assertIn("set ANALYTICS_TEST_OLD_KAFKA to an unpacked distribution", run.stderr)
                self.assertEqual(["4.4.0"], os.listdir(self.cache))

    def test_a_variable_or_the_shared_folder_prevents_the_download(self):
        for name in ("lib", "lib-2.2"):
            (self.clone.parent / "shared/kafka" / name).mkdir(parents=True)
        run, folders = self.run_script(ANALYTICS_TEST_KAFKA="my kafka")
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertEqual("my kafka", folders["ANALYTICS_TEST_KAFKA"])
        self.assertTrue(Path(folders["ANALYTICS_TEST_OLD_KAFKA"]).samefile(self.clone.parent / "shared/kafka/lib-2.2"))
        self.assertEqual([], self.requests)
