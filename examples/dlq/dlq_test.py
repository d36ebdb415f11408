"""Unit tests of the plugin in mqhk-plugin-dlq. Run them with: python3 -I -B dlq_test.py"""

import base64
import importlib.machinery
import importlib.util
import os
import random
import ssl
import subprocess
import tempfile
import threading
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
loader = importlib.machinery.SourceFileLoader("dlq", os.path.join(HERE, "mqhk-plugin-dlq"))
dlq = importlib.util.module_from_spec(importlib.util.spec_from_loader("dlq", loader))
loader.exec_module(dlq)

DEFAULTS = {"dead_letter_depth": 1, "depth_percent": 80}


class ParsingTest(unittest.TestCase):
    """Parsing of MQSC output."""

    def test_layouts(self):
        for name, response in {
            "runmqsc, two columns": """
5724-H72 (C) Copyright IBM Corp. 1994, 2024.
Starting MQSC for queue manager QM1.

     1 : DISPLAY QLOCAL(*) CURDEPTH MAXDEPTH
AMQ8409I: Display Queue details.
   QUEUE(ORDERS.IN)                        TYPE(QLOCAL)
   CURDEPTH(4)                             MAXDEPTH(5000)
AMQ8409I: Display Queue details.
   QUEUE(ORDERS.OUT)                       TYPE(QLOCAL)
   CURDEPTH(0)                             MAXDEPTH(10)
One MQSC command read.
No commands have a syntax error.
""",
            "one attribute a line": "AMQ8409: Display Queue details.\nQUEUE(ORDERS.IN)\nTYPE(QLOCAL)\nCURDEPTH(4)\nMAXDEPTH(5000)\n"
                                    "AMQ8409: Display Queue details.\nQUEUE(ORDERS.OUT)\nTYPE(QLOCAL)\nCURDEPTH(0)\nMAXDEPTH(10)\n",
            "all on one line": "QUEUE(ORDERS.IN) CURDEPTH(4) MAXDEPTH(5000) QUEUE(ORDERS.OUT) CURDEPTH(0) MAXDEPTH(10)",
            "texts with brackets and quotes": "QUEUE(ORDERS.IN) DESCR(Orders (EU) - don't purge) CURDEPTH(4) MAXDEPTH(5000)\n"
                                              "QUEUE(ORDERS.OUT) DESCR('it''s CURDEPTH(9) :-)') CURDEPTH(0) MAXDEPTH(10)",
        }.items():
            with self.subTest(name):
                found = [(q["QUEUE"], q["CURDEPTH"], q["MAXDEPTH"]) for q in dlq.parse_queues(response)]
                self.assertEqual(found, [("ORDERS.IN", "4", "5000"), ("ORDERS.OUT", "0", "10")])

    def test_blank_value(self):
        self.assertEqual(dict(dlq.parse_attributes("QMNAME(QM1)   DEADQ( )"))["DEADQ"], "")

    def test_truncated_response(self):
        with self.assertRaises(dlq.InputError):
            dlq.parse_queues("QUEUE(ORDERS.IN) CURDEPTH(4) MAXDEPTH(50")

    def test_random_input(self):
        """Random text is either parsed or rejected with InputError."""
        rng = random.Random(7)
        for _ in range(5_000):
            response = "".join(rng.choice("QUEUE()' A1\n") for _ in range(rng.randrange(40)))
            try:
                dlq.parse_queues(response)
            except dlq.InputError:
                pass


class DecisionTest(unittest.TestCase):
    """The findings for a given set of queues."""

    def decide(self, deadq, *listed, config=DEFAULTS):
        """Returns the (severity, code) of each finding, and the names of the reported
        queues. deadq is the name of the dead-letter queue, and each listed queue is
        (name, current depth, maximum depth)."""
        queues = [{"QUEUE": n, "CURDEPTH": str(d), "MAXDEPTH": str(m)} for n, d, m in listed]
        findings, objects = dlq.decide("QM1", deadq, queues, config)
        return [(s, c) for s, c, _ in findings], [name for _, name, *_ in objects]

    def test_thresholds(self):
        for name, deadq, listed, findings, objects in [
            ("no findings", "DLQ", [("DLQ", 0, 10), ("A", 7, 10)], [], []),
            ("one dead letter", "DLQ", [("DLQ", 1, 10)], [(dlq.WARNING, "dead-letters")], ["DLQ"]),
            ("at the threshold", "DLQ", [("DLQ", 0, 10), ("A", 8, 10)], [(dlq.WARNING, "queue-filling")], ["A"]),
            ("full, MQRC 2053", "DLQ", [("DLQ", 0, 10), ("A", 10, 10)], [(dlq.CRITICAL, "queue-filling")], ["A"]),
            ("a full dead-letter queue", "DLQ", [("DLQ", 10, 10)],
             [(dlq.WARNING, "dead-letters"), (dlq.CRITICAL, "queue-filling")], ["DLQ"]),
            ("none defined", "", [("A", 0, 10)], [(dlq.WARNING, "dead-letter-queue-missing")], []),
            ("DEADQ does not exist", "DLQ", [("A", 0, 10)], [(dlq.CRITICAL, "dead-letter-queue-missing")], []),
            ("MAXDEPTH 0", "DLQ", [("DLQ", 0, 10), ("A", 0, 0)], [], []),
            ("unreadable depth", "DLQ", [("DLQ", 0, 10), ("A", "", 10)], [(dlq.WARNING, "response-invalid")], []),
        ]:
            with self.subTest(name):
                self.assertEqual(self.decide(deadq, *listed), (findings, objects))

    def test_queue_order_is_irrelevant(self):
        listed = [("DLQ", 2, 10), ("B", 9, 10), ("A", 9, 10)]
        self.assertEqual(self.decide("DLQ", *listed), self.decide("DLQ", *reversed(listed)))


class ProcessTest(unittest.TestCase):
    def test_shutdown_with_pending_plans(self):
        """Plans that are waiting for a response do not block Shutdown."""
        import grpc

        private, public, _ = dlq.make_certificate()
        done = threading.Event()
        with tempfile.TemporaryDirectory() as socket_dir:
            environment = {dlq.COOKIE[0]: dlq.COOKIE[1], "PLUGIN_UNIX_SOCKET_DIR": socket_dir, "PLUGIN_CLIENT_CERT": public.decode()}
            plugin = subprocess.Popen([os.path.join(HERE, "mqhk-plugin-dlq")], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment)
            try:
                handshake = plugin.stdout.readline().decode().strip().split("|")  # [3] is the socket, [5] the certificate
                raw = base64.b64decode(handshake[5] + "=" * (-len(handshake[5]) % 4))
                trust = grpc.ssl_channel_credentials(ssl.DER_cert_to_PEM_cert(raw).encode(), private, public)
                with grpc.secure_channel("unix:" + handshake[3], trust, [("grpc.ssl_target_name_override", "localhost")]) as channel:
                    plans = [open_plan(channel, done) for _ in range(200)]
                    for plan in plans:
                        while "query" not in dlq.decode(next(plan))[0]:
                            pass
                    channel.unary_unary("/plugin.GRPCController/Shutdown")(b"", timeout=5)
                    self.assertEqual(plugin.wait(timeout=5), 0)
            finally:
                done.set()
                plugin.kill()
                plugin.wait()
                plugin.stdin.close()
                plugin.stdout.close()


def open_plan(channel, done):
    """Starts a plan and never responds to its queries."""
    start = dlq.encode({"method": "Plan", "request": {"target": {"name": "QM1"}}})

    def messages():
        yield start
        done.wait()

    return channel.stream_stream("/mqhk.plugin.v1.Plugin/Call")(messages(), timeout=20)


if __name__ == "__main__":
    unittest.main()
