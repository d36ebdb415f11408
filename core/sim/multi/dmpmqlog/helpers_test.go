package dmpmqlog

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// costs are IBM's documented log overheads per operation, in bytes.
var costs = engine.Costs{
	Put: 750, Get: 260, Commit: 750, Backout: 1000, BackoutEach: 12, Define: 1500, Delete: 300, Alter: 1024,
	Image: 800, Checkpoint: 750, CheckpointUnit: 200, Part: 300, ImagePart: 300,
}

// logOwner connects an engine (the simulator's transactional core) to a Multiplatforms
// log. The engine calls its methods when it starts an extent or completes a checkpoint.
// An LSN (log sequence number) is a position in the log.
type logOwner struct {
	*extents.Log
	t testing.TB
}

func (*logOwner) Now() time.Time                                  { return time.Date(2026, 5, 28, 2, 15, 30, 250e6, time.UTC) }
func (o *logOwner) SegmentStarted(s wal.Segment, _ uint64) error  { return o.Log.RecordStart(s) }
func (*logOwner) ImageRecorded(engine.Ref, engine.RecoveryPoints) {}

func (o *logOwner) CheckpointCompleted(m engine.RecoveryPoints) {
	if _, err := o.RecordCheckpoint(m.Restart.LSN, m.Media.LSN); err != nil {
		o.t.Error(err)
	}
}

// fixture is a minimal queue manager: an engine with one queue, QL.A, and a log on an
// in-memory disk.
type fixture struct {
	t      testing.TB
	disk   *crashtest.Disk
	owner  *logOwner
	engine *engine.Engine
}

const logDir = "var/mqm/log/QM1"

func newFixture(tb testing.TB, kind extents.Kind) *fixture {
	tb.Helper()
	fx := &fixture{t: tb, disk: crashtest.New()}
	l, err := extents.Create(fx.disk, logDir, extents.Settings{Kind: kind, Primary: 4, Secondary: 3, FilePages: 64})
	fx.must(err)
	fx.owner = &logOwner{l, tb}
	opts := engine.Options{Disk: fx.disk, Dir: "qm", Costs: &costs, PartSize: 15_700, ImagePartSize: 60_000, Detail: true}
	fx.engine, err = engine.Create(tb.Context(), fx.owner, opts, l.ID())
	fx.must(err)
	fx.must(fx.engine.Define(tb.Context(), engine.Ref{Kind: engine.Queue, Name: "QL.A"}, map[string]string{"DESCR": "a queue", "GET": "ENABLED"}))
	return fx
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// end ends the queue manager and returns its log.
func (f *fixture) end() Source {
	f.t.Helper()
	f.must(f.engine.End(f.t.Context()))
	return f.source()
}

// source returns the log as input for Dump. Head is the restart recovery point.
func (f *fixture) source() Source {
	restart, _ := f.owner.RecoveryPoints()
	s := f.owner.Settings()
	return Source{
		Segments: f.owner.Segments(), Open: f.owner.Open, Head: restart, Circular: s.Kind == extents.Circular,
		Primary: s.Primary, Secondary: s.Secondary, FilePages: s.FilePages,
	}
}

// put puts a message outside a unit of work.
func (f *fixture) put(bodySize int) {
	f.t.Helper()
	_, err := f.engine.Put(f.t.Context(), "QL.A", engine.Message{Persistent: true, Priority: 4, Body: make([]byte, bodySize)})
	f.must(err)
}

// mustDump returns the output of a successful dump.
func mustDump(tb testing.TB, log Source, o Options) string {
	tb.Helper()
	text, err := dump(tb, log, o)
	if err != nil {
		tb.Fatal(err)
	}
	if !strings.HasPrefix(text, msgStarting) || !strings.HasSuffix(text, msgFinished) {
		tb.Fatalf("start or finish message missing: %.60q", text)
	}
	return text
}

func dump(tb testing.TB, log Source, o Options) (string, error) {
	tb.Helper()
	var b bytes.Buffer
	err := Dump(tb.Context(), &b, log, o)
	return b.String(), err
}

// dumpedRecord is a record parsed from a dump.
type dumpedRecord struct {
	lsn    wal.LSN
	bytes  int64
	kind   string
	fields map[string][]string
	text   string
}

// field returns the value of a field that must occur exactly once in the record.
func (r dumpedRecord) field(t *testing.T, name string) string {
	t.Helper()
	if len(r.fields[name]) != 1 {
		t.Errorf("%s at %s: field %s has values %q, want exactly one", r.kind, r.lsn, name, r.fields[name])
		return ""
	}
	return r.fields[name][0]
}

var (
	// fieldLine matches a line such as "LogRecdType . . : value".
	fieldLine = regexp.MustCompile(`(?m)^(\w+)(?: \.| )*: ?(.*)$`)
	// sizeText matches the size of a record, such as "lrecsize 750".
	sizeText = regexp.MustCompile(`lrecsize (\d+)`)
)

// parseFields returns the values of all "Name . . . : value" lines, by name.
func parseFields(text string) map[string][]string {
	all := map[string][]string{}
	for _, m := range fieldLine.FindAllStringSubmatch(text, -1) {
		all[m[1]] = append(all[m[1]], m[2])
	}
	return all
}

// parseDump returns the fields of a dump's header, which precedes the first record, and
// the records.
func parseDump(t *testing.T, text string) (header map[string][]string, records []dumpedRecord) {
	t.Helper()
	parts := strings.Split(text, "LOG RECORD - LSN ")
	for _, part := range parts[1:] {
		first, _, _ := strings.Cut(part, "\n")
		record := dumpedRecord{lsn: parseLSN(t, first), fields: parseFields(part), text: part}
		size, err := strconv.ParseInt(sizeText.FindStringSubmatch(part)[1], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		record.bytes = size
		record.kind = record.field(t, "LogRecdType")
		records = append(records, record)
	}
	return parseFields(parts[0]), records
}

// parseLSN parses an LSN such as <0:0:9:4820>, which is printed as four 16-bit numbers.
func parseLSN(t *testing.T, text string) wal.LSN {
	t.Helper()
	var a, b, c, d uint64
	if _, err := fmt.Sscanf(text, "<%d:%d:%d:%d>", &a, &b, &c, &d); err != nil {
		t.Fatalf("parsing LSN %q: %v", text, err)
	}
	return wal.LSN(a<<48 | b<<32 | c<<16 | d)
}

func headerLSN(t *testing.T, header map[string][]string, name string) wal.LSN {
	t.Helper()
	if len(header[name]) != 1 {
		t.Fatalf("header field %s has values %q, want exactly one", name, header[name])
	}
	return parseLSN(t, header[name][0])
}
