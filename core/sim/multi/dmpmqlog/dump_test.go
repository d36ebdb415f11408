package dmpmqlog

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// A log sequence number (LSN) is printed as four 16-bit numbers.
func TestLSNFormat(t *testing.T) {
	for lsn, want := range map[wal.LSN]string{589424: "<0:0:8:65136>", 4820: "<0:0:0:4820>", 1<<48 | 2<<32 | 3<<16 | 4: "<1:2:3:4>"} {
		if got := logformat.LSN(lsn); got != want {
			t.Errorf("%d: %s, want %s", lsn, got, want)
		}
	}
}

// newFixtureWithAllRecords returns a queue manager that has logged every record type. See
// helpers_test.go for fixture.
func newFixtureWithAllRecords(t *testing.T) *fixture {
	t.Helper()
	ctx := t.Context()
	fx := newFixture(t, extents.Linear)
	queue := engine.Ref{Kind: engine.Queue, Name: "QL.A"}
	fx.must(fx.engine.LogNote(ctx, "started", nil))
	u, err := fx.engine.Begin()
	fx.must(err)
	_, err = u.Put(ctx, "QL.A", engine.Message{Persistent: true, Priority: 7, Body: []byte(strings.Repeat("body", 5000))})
	fx.must(err)
	_, err = u.Get(ctx, "QL.A")
	fx.must(err)
	fx.must(u.Commit(ctx))
	// The simulator logs the participants and the outcome of global (XA) transactions as
	// stored values. Package logformat defines their keys, "participant ..." and
	// "prepared ...".
	fx.must(fx.engine.SetValue(ctx, "participant 1", []byte(`{"Name":"DB2","SwitchFile":"db2swit","OpenString":"SAMPLE","CloseString":"NONE"}`)))
	global, err := fx.engine.BeginGlobal([]byte{0xCA, 0xFE})
	fx.must(err)
	_, err = global.Put(ctx, "QL.A", engine.Message{Persistent: true, Body: []byte("global")})
	fx.must(err)
	fx.must(global.Prepare(ctx, []byte{0xCA, 0xFE}))
	_, err = fx.engine.Checkpoint(ctx)
	fx.must(err)
	fx.must(fx.engine.SetValue(ctx, "prepared cafe", []byte(`[0,1]`)))
	fx.must(global.Commit(ctx))
	fx.must(fx.engine.DeleteValue(ctx, "prepared cafe"))
	backedOut, err := fx.engine.Begin()
	fx.must(err)
	_, err = backedOut.Get(ctx, "QL.A")
	fx.must(err)
	fx.must(backedOut.Backout(ctx))
	fx.must(fx.engine.Alter(ctx, queue, map[string]string{"GET": "DISABLED"}))
	fx.must(fx.engine.Clear(ctx, "QL.A"))
	fx.must(fx.engine.RecordImages(ctx, queue))
	fx.must(fx.engine.Delete(ctx, queue, false))
	fx.must(fx.engine.LogNote(ctx, "stopped", []byte("Quiesce")))
	return fx
}

// Every record type is printed in order with its fields.
func TestRecordTypes(t *testing.T) {
	log := newFixtureWithAllRecords(t).end()
	_, records := parseDump(t, mustDump(t, log, Options{Base: true}))
	var kinds []string
	for _, record := range records {
		kinds = append(kinds, strings.TrimSpace(strings.Split(record.kind, "(")[0]))
	}
	want := []string{
		"ALM Start Checkpoint", "Transaction Table", "ALM End Checkpoint",
		"Create Object", "Start Queue Manager",
		"Start Transaction", "AQM Put Message", "AQM Put Part", "AQM Get Message", "Commit Transaction",
		"Transaction Participants",
		"Start Transaction", "AQM Put Message", "Prepare Transaction",
		"ALM Start Checkpoint", "Transaction Table", "ALM End Checkpoint",
		"Transaction Prepared", "Commit Transaction", "Transaction Forget",
		"Start Transaction", "AQM Get Message", "Rollback Transaction", "End Transaction",
		"AQM Queue Attributes", "AQM Purge Queue", "Start Media Image", "End Media Image", "Delete Object",
		"Stop Queue Manager", "ALM Start Checkpoint", "Transaction Table", "ALM End Checkpoint",
	}
	if got := strings.Join(kinds, ", "); got != strings.Join(want, ", ") {
		t.Fatalf("got records %s\nwant %s", got, strings.Join(want, ", "))
	}
	const localID, globalID = "TranType: MQI    TranNum{High 0, Low 1}", "TranType: XA    XID{CAFE}"
	// Expected field values, by index of the record in want.
	for i, wants := range map[int]map[string][]string{
		3: {"ObjName": {"QL.A"}, "UserId": {"mqm"}, "XTranid": {"TranType: NULL"}},
		4: {"StartDate": {"20260528"}, "StartTime": {"02.15.30"}, "QueueName": {"NULL"}},
		5: {"XTranid": {localID}, "PrevLSN": {"<0:0:0:0>"}},
		6: {"XTranid": {localID}, "QueueName": {"QL.A"}, "SpcIndex": {"1"}, "PrevLSN": {logformat.LSN(records[5].lsn)}},
		7: {"XTranid": {localID}, "QueueName": {"QL.A"}, "PrevLSN": {logformat.LSN(records[6].lsn)}},
		8: {"XTranid": {localID}, "QueueName": {"QL.A"}, "SpcIndex": {"1"}, "QPriority": {"7"}, "Qid": records[6].fields["Qid"]},
		9: {"XTranid": {localID}, "PrevLSN": {logformat.LSN(records[8].lsn)}},
		10: {"RMName": {"DB2"}, "RMID": {"1"}, "SwitchFile": {"db2swit"}, "XAOpenString": {"SAMPLE"},
			"XACloseString": {"NONE"}},
		11: {"XTranid": {globalID}}, 12: {"XTranid": {globalID}}, 13: {"XTranid": {globalID}},
		15: {"TranCount": {"1"}, "XTranid": {"TranType: NULL", globalID + "    PREPARED"},
			"FirstLSN": {logformat.LSN(records[11].lsn)}, "LastLSN": {logformat.LSN(records[13].lsn)}},
		16: {"ChkPtLSN": {logformat.LSN(records[14].lsn)}},
		17: {"XTranid": {globalID}, "RMID": {"0", "1"}}, 18: {"XTranid": {globalID}}, 19: {"XTranid": {globalID}},
		23: {"PrevLSN": {logformat.LSN(records[22].lsn)}},
		24: {"QueueName": {"QL.A"}}, 25: {"QueueName": {"QL.A"}},
		28: {"ObjName": {"QL.A"}},
		29: {"StopDate": {"20260528"}, "StopTime": {"02.15.30"}, "ForceFlag": {"Quiesce"}},
	} {
		for name, values := range wants {
			if got := fmt.Sprint(records[i].fields[name]); got != fmt.Sprint(values) {
				t.Errorf("%d, %s: %s is %s, want %s", i, records[i].kind, name, got, values)
			}
		}
	}
	if !strings.Contains(records[3].text, "  GET(ENABLED)\n") || !strings.Contains(records[24].text, "  GET(DISABLED)\n") {
		t.Errorf("want GET(ENABLED) in the create record and GET(DISABLED) in the alter record, got:\n%s%s", records[3].text, records[24].text)
	}
}

// Message data starts with the message descriptor (MQMD) and continues in Put Part
// records. It is printed only if Options.Data is set.
func TestData(t *testing.T) {
	log := newFixtureWithAllRecords(t).end()
	text := mustDump(t, log, Options{Base: true, Data: true})
	_, records := parseDump(t, text)
	var data string
	for _, record := range records[6:8] { // the Put Message record and its Put Part
		_, hex, ok := strings.Cut(record.text, "Data . . . . . . :\n")
		if !ok {
			t.Fatalf("no data: %s", record.text)
		}
		for line := range strings.Lines(hex) {
			// The text column of a hex dump line starts at byte 57.
			if len(line) > 58 {
				data += strings.TrimSuffix(line[57:], "\n")
			}
		}
	}
	if !strings.HasPrefix(data, "MD  ") || !strings.HasSuffix(data, strings.Repeat("body", 5000)) || len(data) != mdSize+20_000 {
		t.Errorf("dumped %d bytes starting with %.20q, want the descriptor and the 20,000-byte body", len(data), data)
	}
	if !strings.Contains(records[6].text, "00000:  4D 44 20 20 01 00 00 00") {
		t.Errorf("hex dump does not start with a version 1 descriptor: %.600s", records[6].text)
	}
	if without := mustDump(t, log, Options{Base: true}); strings.Contains(without, "body") || strings.Contains(without, "Data . .") {
		t.Error("message data printed without the Data option")
	}
}

// The log file header shows the log's settings and positions. A dump starts at the head
// (the restart point) by default, and at the base (the start of the head's extent) with
// Options.Base.
func TestHeader(t *testing.T) {
	for kind, flag := range map[extents.Kind]string{extents.Circular: "CIRCULAR", extents.Linear: "LOG RETAIN"} {
		fx := newFixture(t, kind)
		for range 40 {
			fx.put(20_000)
		}
		log := fx.end()
		text := mustDump(t, log, Options{})
		header, records := parseDump(t, text)
		end := fx.engine.Status().End
		var base wal.LSN
		headExtent := ""
		// Find the extent that contains the head. An extent with Start 0 holds no
		// records.
		for _, s := range log.Segments {
			if s.Start != 0 && s.Start <= log.Head {
				base, headExtent = s.Start, path.Base(s.Name)
			}
		}
		// The header shows the extent's number without leading zeros: "3" for
		// S0000003.LOG.
		number := strings.TrimLeft(headExtent[1:8], "0")
		if number == "" {
			number = "0"
		}
		for name, want := range map[string]string{
			"logactive": "4", "loginactive": "3", "logsize": "64", "baselsn": logformat.LSN(base), "nextlsn": logformat.LSN(end),
			"headlsn": logformat.LSN(log.Head), "tailsn": logformat.LSN(end - 1), "HeadExtentID": number,
		} {
			if got := fmt.Sprint(header[name]); got != "["+want+"]" {
				t.Errorf("%s: %s is %s, want %s", kind, name, got, want)
			}
		}
		if !strings.Contains(text, "  -> "+flag+"\n") || records[0].lsn != log.Head || base == log.Head {
			t.Errorf("%s: want the log type and a dump that starts at the head, after the base; got: %.600s", kind, text)
		}
		if _, records = parseDump(t, mustDump(t, log, Options{Base: true})); records[0].lsn != base {
			t.Errorf("%s: the base is %s, and the dump begins at %s", kind, base, records[0].lsn)
		}
	}
}

// For every start and end option, the sizes of the dumped records add up to the length of
// the selected LSN range.
func TestRanges(t *testing.T) {
	fx := newFixture(t, extents.Linear)
	for range 40 {
		fx.put(20_000)
	}
	log := fx.end()
	header, all := parseDump(t, mustDump(t, log, Options{Extent: "0"}))
	next := headerLSN(t, header, "nextlsn")
	if all[0].lsn != log.Segments[0].Start || len(log.Segments) < 4 {
		t.Fatalf("dump begins at %s in a log of %d extents, want the first record and at least 4 extents", all[0].lsn, len(log.Segments))
	}
	indexByLSN := map[wal.LSN]int{next: len(all)}
	for i, record := range all {
		indexByLSN[record.lsn] = i
	}
	for _, tc := range []struct {
		name     string
		opts     Options
		from, to wal.LSN
	}{
		{"start at an extent", Options{Extent: "2"}, log.Segments[2].Start, next},
		{"extent number has leading zeros", Options{Extent: "0000002"}, log.Segments[2].Start, next},
		{"start at the base", Options{Base: true}, headerLSN(t, header, "baselsn"), next},
		{"no options", Options{}, log.Head, next},
		{"start at an LSN", Options{Start: all[7].lsn}, all[7].lsn, next},
		{"start and end at LSNs", Options{Start: all[7].lsn, End: all[9].lsn}, all[7].lsn, all[10].lsn},
		{"end LSN is inside a record", Options{Start: all[7].lsn, End: all[9].lsn + 5}, all[7].lsn, all[10].lsn},
		{"start at an extent and end at an LSN", Options{Extent: "1", End: all[len(all)-3].lsn}, log.Segments[1].Start, all[len(all)-2].lsn},
		{"end LSN is before the head", Options{End: all[2].lsn}, log.Head, log.Head},
	} {
		_, got := parseDump(t, mustDump(t, log, tc.opts))
		var sum int64
		for _, record := range got {
			sum += record.bytes
		}
		if sum != int64(tc.to-tc.from) || len(got) != indexByLSN[tc.to]-indexByLSN[tc.from] {
			t.Errorf("%s: %d records with %d bytes, want from %s to %s", tc.name, len(got), sum, tc.from, tc.to)
		}
		if len(got) > 0 && got[0].lsn != tc.from {
			t.Errorf("%s: begins at %s, want %s", tc.name, got[0].lsn, tc.from)
		}
	}
}

// A dump that starts at the previous dump's nextlsn has exactly the records written
// since, possibly none.
func TestIncrementalDumps(t *testing.T) {
	fx := newFixture(t, extents.Linear)
	var from wal.LSN
	var fromFullDump, fromIncrementalDumps []wal.LSN
	for round := range 6 {
		for range 5 * round {
			fx.put(20_000)
		}
		_, err := fx.engine.Checkpoint(t.Context())
		fx.must(err)
		opts := Options{Start: from}
		if from == 0 {
			opts = Options{Extent: "0"}
		}
		header, records := parseDump(t, mustDump(t, fx.source(), opts))
		for _, record := range records {
			fromIncrementalDumps = append(fromIncrementalDumps, record.lsn)
		}
		from = headerLSN(t, header, "nextlsn")
		if _, records = parseDump(t, mustDump(t, fx.source(), Options{Start: from})); len(records) != 0 {
			t.Errorf("round %d: %d records, want none", round, len(records))
		}
	}
	_, records := parseDump(t, mustDump(t, fx.source(), Options{Extent: "0"}))
	for _, record := range records {
		fromFullDump = append(fromFullDump, record.lsn)
	}
	if fmt.Sprint(fromFullDump) != fmt.Sprint(fromIncrementalDumps) {
		t.Errorf("%d records in parts, %d in one dump", len(fromIncrementalDumps), len(fromFullDump))
	}
}

// Invalid options and a missing extent give the right error, and the output ends with the
// failure message.
func TestDumpErrors(t *testing.T) {
	linear, circular := newFixture(t, extents.Linear), newFixture(t, extents.Circular)
	for _, fx := range []*fixture{linear, circular} {
		for range 40 {
			fx.put(20_000)
			_, err := fx.engine.Checkpoint(t.Context())
			fx.must(err)
		}
	}
	linearLog, circularLog := linear.end(), circular.end()
	recordLSN := linearLog.Segments[1].Start
	for name, tc := range map[string]struct {
		log  Source
		opts Options
		want error
	}{
		"two start options":        {linearLog, Options{Base: true, Start: recordLSN}, ErrOptions},
		"extent is not a number":   {linearLog, Options{Extent: "S0000001"}, ErrOptions},
		"extent of a circular log": {circularLog, Options{Extent: "1"}, ErrCircular},
		"before the base":          {circularLog, Options{Start: circularLog.Segments[0].Start}, ErrCircular},
		"unknown extent":           {linearLog, Options{Extent: "77"}, ErrExtent},
		"no record at the LSN":     {linearLog, Options{Start: recordLSN + 16}, ErrStart},
		"unaligned LSN":            {linearLog, Options{Start: recordLSN + 1}, ErrStart},
		"after the end":            {linearLog, Options{Start: linear.engine.Status().End + 16}, ErrStart},
		"before the first extent":  {Source{Segments: linearLog.Segments[1:], Open: linearLog.Open, Head: linearLog.Head}, Options{Start: linearLog.Segments[0].Start}, ErrStart},
	} {
		text, err := dump(t, tc.log, tc.opts)
		if !errors.Is(err, tc.want) || !strings.HasSuffix(text, msgFailed) {
			t.Errorf("%s: got error %v, want %v and the failure message", name, err, tc.want)
		}
	}
	// With an extent missing, the dump prints the earlier records and then fails.
	linear.must(linear.disk.Remove(linearLog.Segments[2].Name))
	text, err := dump(t, linearLog, Options{Extent: "0"})
	var damage *wal.DamageError
	if !errors.As(err, &damage) || damage.Segment != linearLog.Segments[2].Name || !strings.HasSuffix(text, msgFailed) {
		t.Errorf("got error %v, want a DamageError for the missing extent and the failure message", err)
	}
	if _, records := parseDump(t, text); len(records) == 0 {
		t.Error("no records printed before the missing extent")
	}
	if _, err := dump(t, linearLog, Options{Extent: "3"}); err != nil {
		t.Errorf("dump after the missing extent: %v", err)
	}
}

// Options.FormatMessage replaces the start, success and failure messages.
func TestFormatMessageOption(t *testing.T) {
	log := newFixtureWithAllRecords(t).end()
	opts := Options{FormatMessage: func(id string) string { return id + " custom text\n" }}
	text, err := dump(t, log, opts)
	if err != nil || !strings.HasPrefix(text, "AMQ7701 custom text\n") || !strings.HasSuffix(text, "\nAMQ7702 custom text\n") {
		t.Errorf("got %.60q, error %v; want the custom start and success messages", text, err)
	}
	opts.Extent = "none"
	text, err = dump(t, log, opts)
	if err == nil || !strings.HasSuffix(text, "AMQ7716 custom text\n") {
		t.Errorf("got %.60q, error %v; want an error and the custom failure message", text, err)
	}
}

func TestDumpReturnsWriteError(t *testing.T) {
	log := newFixtureWithAllRecords(t).end()
	broken := errors.New("the pipe broke")
	if err := Dump(t.Context(), failingWriter{broken}, log, Options{Base: true}); !errors.Is(err, broken) {
		t.Errorf("got error %v, want the writer's error", err)
	}
}

type failingWriter struct{ err error }

func (f failingWriter) Write([]byte) (int, error) { return 0, f.err }
