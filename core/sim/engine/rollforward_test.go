package engine

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// dataBackup is a copy of a queue manager's files, without the log.
type dataBackup map[string][]byte

func (f *fixture) takeDataBackup() dataBackup {
	f.t.Helper()
	names, err := f.disk.List("qm")
	f.must(err)
	backup := dataBackup{}
	for _, name := range names {
		b, err := f.disk.Contents("qm/" + name)
		f.must(err)
		backup["qm/"+name] = b
	}
	return backup
}

// restoreBackup replaces the queue manager's files with a backup.
func (f *fixture) restoreBackup(backup dataBackup) {
	f.t.Helper()
	names, err := f.disk.List("qm")
	f.must(err)
	for _, name := range names {
		f.must(f.disk.Remove("qm/" + name))
	}
	for name, b := range backup {
		f.disk.Put(name, b)
	}
}

// Given any older data backup and the complete log since then, a start rolls forward: it
// replays the log to reach the latest state, across checkpoints, media images,
// definitions and deletions. After the first backup, queue OLD is deleted and queue AGAIN
// is deleted and redefined.
func TestRollForwardFromBackup(t *testing.T) {
	ctx := t.Context()
	for _, configure := range []func(*Options){
		func(*Options) {},
		// Repeat with the log overhead of Multiplatforms and with split messages.
		func(o *Options) { o.Costs, o.PartSize, o.Detail = &multiplatformsCosts, 3000, true },
	} {
		f := newFixtureWith(t, 16<<10, configure)
		f.define("A", "OLD", "AGAIN")
		f.put("OLD", "goes")
		f.put("AGAIN", "before")
		prepared := f.begin()
		f.putInUnit(prepared, "A", "in doubt")
		f.must(prepared.Prepare(ctx, []byte("xid")))
		f.must(f.engine.SetValue(ctx, "first", []byte("1")))
		var backups []dataBackup
		takeBackup := func() {
			f.must(f.engine.End(ctx))
			backups = append(backups, f.takeDataBackup())
			_, err := f.start()
			f.must(err)
		}
		takeBackup()
		// Changes between the first and the second backup.
		f.put("A", "1", strings.Repeat("2", 9000))
		f.must(f.engine.Delete(ctx, Ref{Queue, "OLD"}, true /* purge */))
		f.must(f.engine.Delete(ctx, Ref{Queue, "AGAIN"}, true /* purge */))
		f.define("AGAIN", "NEW")
		f.put("AGAIN", "after")
		takeBackup()
		// Changes between the second and the third backup.
		f.must(f.engine.RecordImages(ctx, Ref{Queue, "A"}))
		f.put("NEW", strings.Repeat("3", 9000), "4")
		_, err := f.engine.Get(ctx, "A")
		f.must(err)
		f.must(f.engine.Alter(ctx, Ref{Queue, "NEW"}, map[string]string{"DESCR": "altered"}))
		f.must(f.engine.DeleteValue(ctx, "first"))
		f.must(f.engine.SetValue(ctx, "second", []byte("2")))
		takeBackup()
		// Changes after the last backup. The uncommitted put is backed out by End.
		prepared, err = f.engine.Unit(prepared.ID())
		f.must(err)
		f.must(prepared.Commit(ctx))
		f.define("LAST")
		f.put("LAST", "5")
		open := f.begin()
		f.putInUnit(open, "LAST", "never committed")
		f.must(f.engine.End(ctx))
		for i, b := range backups {
			f.restoreBackup(b)
			report, err := f.start()
			if err != nil || len(report.Damaged)+len(report.Recovered)+len(report.InDoubt) != 0 {
				t.Fatalf("start from backup %d = %+v, %v; want no damage and nothing in doubt", i, report, err)
			}
			f.wantMessages("A", "in doubt", strings.Repeat("2", 9000))
			f.wantMessages("AGAIN", "after")
			f.wantMessages("NEW", strings.Repeat("3", 9000), "4")
			f.wantMessages("LAST", "5")
			var names []string
			for _, o := range f.engine.Objects() {
				names = append(names, o.Ref.Name)
			}
			if !slices.Equal(names, []string{"A", "AGAIN", "NEW", "LAST"}) {
				t.Errorf("backup %d: objects = %q, want A, AGAIN, NEW and LAST", i, names)
			}
			if o, err := f.engine.Object(Ref{Queue, "NEW"}); err != nil || o.Attributes["DESCR"] != "altered" {
				t.Errorf("backup %d: queue NEW = %+v, %v; want the altered description", i, o, err)
			}
			if values := f.engine.Values(); len(values) != 1 || string(values["second"]) != "2" {
				t.Errorf("backup %d: stored values = %q, want only second=2", i, values)
			}
			f.must(f.engine.End(ctx))
		}
	}
}

// A start from a data backup fails if a later log segment is missing, and succeeds once
// the segment is restored.
func TestRollForwardSegmentMissing(t *testing.T) {
	f := newFixture(t, 16<<10)
	f.define("A")
	f.must(f.engine.End(t.Context()))
	old := f.takeDataBackup()
	_, err := f.start()
	f.must(err)
	for range 6 {
		f.put("A", strings.Repeat("a", 6000))
	}
	f.must(f.engine.End(t.Context()))
	f.restoreBackup(old)
	restore := f.removeFile(f.platform.segments[1].Name)
	var missing *LogError
	if _, err := f.start(); !errors.As(err, &missing) || missing.Segment != f.platform.segments[1].Name {
		t.Errorf("start: %v, want a LogError for the missing segment", err)
	}
	restore()
	_, err = f.start()
	f.must(err)
	if n := len(f.bodies("A")); n != 6 {
		t.Errorf("%d messages after rolling forward, want 6", n)
	}
}

// A start fails if the control file or a queue file is newer than the log.
func TestDataNewerThanLog(t *testing.T) {
	for _, newerControlFile := range []bool{true, false} {
		f := newFixture(t, 64<<10)
		f.define("A")
		f.must(f.engine.End(t.Context()))
		old := f.takeDataBackup()
		oldLog, err := f.disk.Contents(f.platform.segments[0].Name)
		f.must(err)
		_, err = f.start()
		f.must(err)
		f.put("A", "1")
		f.must(f.engine.End(t.Context()))
		f.disk.Put(f.platform.segments[0].Name, oldLog)
		if !newerControlFile {
			f.disk.Put("qm/control", old["qm/control"])
		}
		var logErr *LogError
		if _, err := f.start(); !errors.As(err, &logErr) || logErr.Purpose != ForRestart {
			t.Errorf("start: %v, want a LogError for the restart", err)
		}
	}
}
