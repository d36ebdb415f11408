package zos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// logBytes returns the total log written by the named members, or by all members if none
// is named.
func (f *fixture) logBytes(members ...string) (n int64) {
	for _, m := range f.Status().Members {
		if len(members) == 0 || slices.Contains(members, m.Name) {
			n += int64(m.LogBytes)
		}
	}
	return n
}

// failAndRecover fails the named structures, recovers them with one RECOVER command and
// returns the number of log bytes that the command read.
func (f *fixture) failAndRecover(names ...string) int64 {
	f.t.Helper()
	for _, name := range names {
		f.check(f.FailStructure(name))
	}
	before := f.Status().RecoveryBytes
	f.mustRun("QM01", "RECOVER CFSTRUCT("+strings.Join(names, ",")+")")
	return f.Status().RecoveryBytes - before
}

// exchanger holds the methods that units of work of this package and of package engine
// have in common.
type exchanger interface {
	Get(context.Context, string) (engine.Message, error)
	Commit(context.Context) error
}

// exchange runs one unit of work that replaces 200 messages of 1,000 bytes.
func exchange(tb testing.TB, u exchanger, queue string, put func(engine.Message) error) {
	tb.Helper()
	msg := engine.Message{Persistent: true, Body: make([]byte, 1000)}
	for range 200 {
		if _, err := u.Get(tb.Context(), queue); err != nil && !errors.Is(err, engine.ErrNoMessage) {
			tb.Fatal(err)
		}
	}
	for range 200 {
		if err := put(msg); err != nil {
			tb.Fatal(err)
		}
	}
	if err := u.Commit(tb.Context()); err != nil {
		tb.Fatal(err)
	}
}

// generateLog puts and gets messages on the given queues until the members' logs have
// grown by at least total bytes.
func (f *fixture) generateLog(total int64, queues ...string) {
	f.t.Helper()
	for i, end := 0, f.logBytes()+total; f.logBytes() < end; i++ {
		u, err := f.Connect(f.Spec.Name).Begin("BENCH")
		f.check(err)
		queue := queues[i%len(queues)]
		exchange(f.t, u, queue, func(msg engine.Message) error { return u.Put(f.t.Context(), queue, msg) })
	}
}

// recoverEightStructures measures how much log is read to recover eight structures, first
// with one RECOVER command and then with one command each. Both results are multiples of
// the log written since the backups began, so 1 is the ideal. logSize is the size of an
// active log, and traffic is the number of log bytes to write after the backups.
func recoverEightStructures(tb testing.TB, logSize, traffic int64) (together, separately float64) {
	spec := smallSpec()
	spec.LogSize = logSize
	r := newFixture(tb, spec)
	var names []string
	for i := range 8 {
		names = append(names, fmt.Sprint("S", i))
		r.mustRun("QM01", "DEFINE CFSTRUCT("+names[i]+") RECOVER(YES)")
		r.mustRun("QM01", "DEFINE QLOCAL("+names[i]+") QSGDISP(SHARED) CFSTRUCT("+names[i]+")")
	}
	r.generateLog(traffic/5, names...)
	before := r.logBytes()
	r.backUp()
	r.generateLog(traffic, names...)
	required := float64(r.logBytes() - before)
	together = float64(r.failAndRecover(names...)) / required
	for _, name := range names {
		separately += float64(r.failAndRecover(name)) / required
	}
	return together, separately
}

func TestOneRecoverReadsTheLogOnce(t *testing.T) {
	const logSize, traffic = 64 << 10, 8 << 20
	if together, separately := recoverEightStructures(t, logSize, traffic); together < 1 || together > 1.05 || separately < 8 {
		t.Errorf("one command read %.3f times the required log, eight commands %.3f times", together, separately)
	}
}

func BenchmarkRecoverEightStructures(b *testing.B) {
	for b.Loop() {
		const logSize, traffic = 2 << 20, 128 << 20
		together, separately := recoverEightStructures(b, logSize, traffic)
		b.ReportMetric(together, "one-command/required")
		b.ReportMetric(separately, "eight-commands/required")
	}
}

// segmentList is a minimal [engine.Platform].
type segmentList struct {
	disk     fsys.FS
	size     int64
	segments []wal.Segment
}

func (l *segmentList) Now() time.Time                                  { return time.Unix(1e9, 0) }
func (l *segmentList) Segments() []wal.Segment                         { return l.segments }
func (l *segmentList) Open(name string) (wal.Source, error)            { return l.disk.Open(name) }
func (l *segmentList) CheckpointCompleted(engine.RecoveryPoints)       {}
func (l *segmentList) ImageRecorded(engine.Ref, engine.RecoveryPoints) {}

func (l *segmentList) NextSegment(context.Context) (wal.Layout, error) {
	name := fmt.Sprint("log", len(l.segments))
	l.segments = append(l.segments, wal.Segment{Name: name})
	return wal.Layout{Name: name, Size: l.size}, nil
}

func (l *segmentList) SegmentStarted(s wal.Segment, _ uint64) error {
	l.segments[len(l.segments)-1] = s
	return nil
}

// BenchmarkMergeAgainstRestart compares RECOVER over the logs of three members
// with a restart of package engine over one log with the same traffic.
func BenchmarkMergeAgainstRestart(b *testing.B) {
	const total, segment = 128 << 20, 16 << 20
	spec := smallSpec()
	spec.LogSize = segment
	r := newFixture(b, spec)
	r.generateLog(total, "Q")

	platform := &segmentList{disk: fsys.NoSync(fsys.Dir(b.TempDir())), size: segment}
	opts := engine.Options{Disk: platform.disk, Dir: "qm"}
	e, err := engine.Create(b.Context(), platform, opts, wal.ID{1})
	r.check(err)
	r.check(e.Define(b.Context(), engine.Ref{Kind: engine.Queue, Name: "Q"}, nil))
	for e.Status().Log.Bytes < total {
		u, err := e.Begin()
		r.check(err)
		exchange(b, u, "Q", func(msg engine.Message) error { _, err := u.Put(b.Context(), "Q", msg); return err })
	}
	replayed := float64(e.Status().End)
	r.check(e.Crash())
	names, err := platform.disk.List("qm")
	r.check(err)
	control, err := fsys.ReadAll(platform.disk, "qm/control")
	r.check(err)

	var merges, restarts, ratios []float64
	for b.Loop() {
		for range 11 {
			began := time.Now()
			merge := float64(r.failAndRecover(DefaultStructure)) / time.Since(began).Seconds()
			began = time.Now()
			e, startReport, err := engine.Start(b.Context(), platform, opts)
			restart := replayed / time.Since(began).Seconds()
			if r.check(err); startReport.From.LSN > 1000 {
				b.Fatalf("the restart began at %v", startReport.From)
			}
			merges, restarts, ratios = append(merges, merge/1e6), append(restarts, restart/1e6), append(ratios, merge/restart)

			// Undo the checkpoint that the restart took, so that the next restart replays
			// the whole log again.
			r.check(errors.Join(e.Crash(), fsys.Replace(platform.disk, "qm/control", control)))
			namesAfter, err := platform.disk.List("qm")
			r.check(err)
			for _, name := range namesAfter {
				if !slices.Contains(names, name) {
					r.check(platform.disk.Remove("qm/" + name))
				}
			}
		}
	}
	for unit, values := range map[string][]float64{"merge-MB/s": merges, "restart-MB/s": restarts, "merge/restart": ratios} {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
}

// BenchmarkDedicatedBackupMember compares backups on an application member (QM01) with
// backups on a member that runs no applications (QMBK). It simulates eight office hours
// with hourly backups of a 20 MB backlog. The structure fails just before the next backup
// is due.
func BenchmarkDedicatedBackupMember(b *testing.B) {
	for _, member := range []string{"QM01", "QMBK"} {
		b.Run("backups-on-"+member, func(b *testing.B) {
			for b.Loop() {
				spec := Spec{Name: "QSG1", Members: []string{"QM01", "QM02"}, LogSize: 256 << 10}
				if member == "QMBK" {
					spec.BackupMember = member
				}
				r := newFixture(b, spec)
				r.putMessages("QSG1", 200, 100_000)
				profile, err := workload.BundledProfile("office")
				r.check(err)
				office, before := workload.New(profile, 1, r.clock), r.logBytes("QM01", "QM02")
				setClock := func(t time.Time) error { r.clock = t; return r.Tick() }
				for range 8 {
					r.advanceMinutes(1)
					r.mustRun(member, "BACKUP CFSTRUCT(APP1)")
					end := r.clock.Add(59 * time.Minute)
					office.Pause(r.clock)
					_, err := office.Run(b.Context(), r.Connect("QSG1"), end, setClock)
					r.check(errors.Join(err, setClock(end)))
				}
				b.ReportMetric(float64(r.logBytes("QM01", "QM02")-before)/1e6, "application-log-MB")
				b.ReportMetric(float64(r.failAndRecover(DefaultStructure))/1e6, "recover-read-MB")
			}
		})
	}
}
