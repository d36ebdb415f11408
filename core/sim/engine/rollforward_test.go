package engine

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// dataBackup is a copy of a queue manager's files, without the log.
type dataBackup map[string][]byte

func (s *fixture) backUp() dataBackup {
	s.t.Helper()
	names, err := s.disk.List("qm")
	s.must(err)
	all := dataBackup{}
	for _, name := range names {
		b, err := s.disk.Contents("qm/" + name)
		s.must(err)
		all["qm/"+name] = b
	}
	return all
}

// restore replaces the queue manager's files with a backup.
func (s *fixture) restore(all dataBackup) {
	s.t.Helper()
	names, err := s.disk.List("qm")
	s.must(err)
	for _, name := range names {
		s.must(s.disk.Remove("qm/" + name))
	}
	for name, b := range all {
		s.disk.Put(name, b)
	}
}

// Given any older data backup and the complete log since then, a start rolls forward
// across checkpoints, images, definitions and deletions.
func TestRollForwardFromBackup(t *testing.T) {
	ctx := t.Context()
	for _, configure := range []func(*Options){
		func(*Options) {},
		func(o *Options) { o.Costs, o.Part, o.Detail = &multiCosts, 3000, true },
	} {
		s := newFixtureWith(t, 16<<10, configure)
		s.define("A", "OLD", "AGAIN")
		s.put("OLD", "goes")
		s.put("AGAIN", "before")
		prepared := s.begin()
		s.unitPut(prepared, "A", "in doubt")
		s.must(prepared.Prepare(ctx, []byte("xid")))
		s.must(s.e.Keep(ctx, "first", []byte("1")))
		var backups []dataBackup
		backup := func() {
			s.must(s.e.End(ctx))
			backups = append(backups, s.backUp())
			_, err := s.start()
			s.must(err)
		}
		backup()
		s.put("A", "1", strings.Repeat("2", 9000))
		s.must(s.e.Delete(ctx, Ref{Queue, "OLD"}, true))
		s.must(s.e.Delete(ctx, Ref{Queue, "AGAIN"}, true))
		s.define("AGAIN", "NEW")
		s.put("AGAIN", "after")
		backup()
		s.must(s.e.Image(ctx, Ref{Queue, "A"}))
		s.put("NEW", strings.Repeat("3", 9000), "4")
		_, err := s.e.Get(ctx, "A")
		s.must(err)
		s.must(s.e.Alter(ctx, Ref{Queue, "NEW"}, map[string]string{"DESCR": "altered"}))
		s.must(s.e.Drop(ctx, "first"))
		s.must(s.e.Keep(ctx, "second", []byte("2")))
		backup()
		prepared, err = s.e.Unit(prepared.ID())
		s.must(err)
		s.must(prepared.Commit(ctx))
		s.define("LAST")
		s.put("LAST", "5")
		open := s.begin()
		s.unitPut(open, "LAST", "nobody commits it")
		s.must(s.e.End(ctx))
		for i, b := range backups {
			s.restore(b)
			report, err := s.start()
			if err != nil || len(report.Damaged)+len(report.Rebuilt)+len(report.InDoubt) != 0 {
				t.Fatalf("backup %d: %+v, %v", i, report, err)
			}
			s.wantMessages("A", "in doubt", strings.Repeat("2", 9000))
			s.wantMessages("AGAIN", "after")
			s.wantMessages("NEW", strings.Repeat("3", 9000), "4")
			s.wantMessages("LAST", "5")
			var names []string
			for _, o := range s.e.Objects() {
				names = append(names, o.Ref.Name)
			}
			if !slices.Equal(names, []string{"A", "AGAIN", "NEW", "LAST"}) {
				t.Errorf("backup %d: objects %q", i, names)
			}
			if o, err := s.e.Object(Ref{Queue, "NEW"}); err != nil || o.Attributes["DESCR"] != "altered" {
				t.Errorf("backup %d: %+v, %v", i, o, err)
			}
			if values := s.e.Kept(); len(values) != 1 || string(values["second"]) != "2" {
				t.Errorf("backup %d: values %q", i, values)
			}
			s.must(s.e.End(ctx))
		}
	}
}

// Rolling forward fails until a missing segment is restored.
func TestRollForwardSegmentMissing(t *testing.T) {
	s := newFixture(t, 16<<10)
	s.define("A")
	s.must(s.e.End(t.Context()))
	old := s.backUp()
	_, err := s.start()
	s.must(err)
	for range 6 {
		s.put("A", strings.Repeat("a", 6000))
	}
	s.must(s.e.End(t.Context()))
	s.restore(old)
	restore := s.removeFile(s.platform.segments[1].Name)
	var missing *LogError
	if _, err := s.start(); !errors.As(err, &missing) || missing.Segment != s.platform.segments[1].Name {
		t.Errorf("%v", err)
	}
	restore()
	_, err = s.start()
	s.must(err)
	if n := len(s.bodies("A")); n != 6 {
		t.Errorf("%d messages", n)
	}
}

// A start fails if the control file or a queue file is newer than the log.
func TestDataNewerThanTheLog(t *testing.T) {
	for _, control := range []bool{true, false} {
		s := newFixture(t, 64<<10)
		s.define("A")
		s.must(s.e.End(t.Context()))
		old := s.backUp()
		log, err := s.disk.Contents(s.platform.segments[0].Name)
		s.must(err)
		_, err = s.start()
		s.must(err)
		s.put("A", "1")
		s.must(s.e.End(t.Context()))
		s.disk.Put(s.platform.segments[0].Name, log)
		if !control {
			s.disk.Put("qm/control", old["qm/control"])
		}
		var older *LogError
		if _, err := s.start(); !errors.As(err, &older) || older.Purpose != ForRestart {
			t.Errorf("%v", err)
		}
	}
}
