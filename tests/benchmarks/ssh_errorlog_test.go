package benchmarks

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// logMessages appends about size bytes of messages to the error log of QM1, and returns how many.
func (h *distantHost) logMessages(size int) int {
	const record = "01/05/2026 07:35:20 AM - Process(%d.1) User(mqm) Program(amqzmuc0)\n" +
		"                    Host(sys1) Installation(Installation1)\n                    VRMF(9.4.0.0) QMgr(QM1)\n" +
		"                    Time(2026-01-05T07:35:20.770Z)\n\nAMQ9002I: Channel is starting.\n\n" +
		"EXPLANATION:\nThe channel is starting.\nACTION:\nNone.\n----- amqzmuc0.c : 1337 -------------------------------------------------------\n"
	var text bytes.Buffer
	for process := 1; text.Len() < size; process++ {
		fmt.Fprintf(&text, record, process)
	}
	dir := filepath.Join(h.host.Root, "qmgrs", "QM1", "errors")
	h.must(os.MkdirAll(dir, 0o700))
	f, err := os.OpenFile(filepath.Join(dir, "AMQERR01.LOG"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	h.must(err)
	defer f.Close()
	_, err = f.Write(text.Bytes())
	h.must(err)
	return text.Len()
}

// nightWithErrorLog returns how many bytes an apply receives, if the error log had size bytes at the run
// before, and how many of the log's bytes are new.
func nightWithErrorLog(tb testing.TB, size, growth int) (received int64, added int) {
	tb.Helper()
	h := newDistantHost(tb, 0, 8192, 0, 20)
	h.logMessages(size)
	h.mqhk("run")
	added = h.logMessages(growth)
	before := h.proxy.Stats().Bytes[netproxy.ToClient]
	h.mqhk("run", "--apply")
	h.checkExtentCount(h.logDir, 4)
	return h.proxy.Stats().Bytes[netproxy.ToClient] - before, added
}

func TestNightOverSSHTransfersNewMessagesOnce(t *testing.T) {
	testrun.Integration(t)
	received, added := nightWithErrorLog(t, 1<<20, 300_000)
	if others := received - int64(added); others < 0 || others > 150_000 {
		t.Errorf("%d bytes were received for %d new ones", received, added)
	}
}

// BenchmarkErrorLogOverSSH compares all the bytes that an apply receives with the 2 MiB that MQ has added to
// an error log of 28 MiB. The goal is a ratio of about 1.
func BenchmarkErrorLogOverSSH(b *testing.B) {
	for b.Loop() {
		received, added := nightWithErrorLog(b, testrun.Size(100_000, 28<<20), testrun.Size(10_000, 2<<20))
		b.ReportMetric(float64(received)/1e6, "received-MB")
		b.ReportMetric(float64(received)/float64(added), "ratio")
	}
	b.ReportMetric(0, "ns/op")
}
