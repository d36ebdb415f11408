package zossim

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
	"github.com/mqhk/mqhk/internal/testutil/testrun"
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

// getCommitter holds the methods that the units of work of this package and of package
// engine have in common.
type getCommitter interface {
	Get(context.Context, string) (engine.Message, error)
	Commit(context.Context) error
}

// replaceMessages gets up to 200 messages from the queue, puts 200 new messages of 1,000
// bytes, and commits the unit of work u.
func replaceMessages(tb testing.TB, u getCommitter, queue string, put func(engine.Message) error) {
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
		replaceMessages(f.t, u, queue, func(msg engine.Message) error { return u.Put(f.t.Context(), queue, msg) })
	}
}

// recoverEightStructures measures how much log is read to recover eight structures, first
// with one RECOVER command and then with one command each. Both results are divided by
// the amount of log written since the backups began, so 1 is the ideal. logSize is the
// size of an active log, and traffic is the number of log bytes to write after the
// backups.
func recoverEightStructures(tb testing.TB, logSize, traffic int64) (together, separately float64) {
	spec := smallSpec()
	spec.LogSize = logSize
	fx := newFixture(tb, spec)
	var names []string
	for i := range 8 {
		names = append(names, fmt.Sprint("S", i))
		fx.mustRun("QM01", "DEFINE CFSTRUCT("+names[i]+") RECOVER(YES)")
		fx.mustRun("QM01", "DEFINE QLOCAL("+names[i]+") QSGDISP(SHARED) CFSTRUCT("+names[i]+")")
	}
	// fill the structures before the backups
	fx.generateLog(traffic/5, names...)
	before := fx.logBytes()
	fx.backUp()
	fx.generateLog(traffic, names...)
	required := float64(fx.logBytes() - before)
	together = float64(fx.failAndRecover(names...)) / required
	for _, name := range names {
		separately += float64(fx.failAndRecover(name)) / required
	}
	return together, separately
}

func TestOneRecoverReadsTheLogOnce(t *testing.T) {
	const logSize, traffic = 64 << 10, 8 << 20
	if together, separately := recoverEightStructures(t, logSize, traffic); together < 1 || together > 1.05 || separately < 8 {
		t.Errorf("one command read %.3f times the required log, want 1 to 1.05; eight commands read %.3f times, want at least 8", together, separately)
	}
}

func BenchmarkRecoverEightStructures(b *testing.B) {
	for b.Loop() {
		const logSize = 2 << 20
		together, separately := recoverEightStructures(b, logSize, testrun.Size[int64](4<<20, 128<<20))
		b.ReportMetric(together, "one-command/required")
		b.ReportMetric(separately, "eight-commands/required")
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
				fx := newFixture(b, spec)
				// 200 messages of 100,000 bytes
				fx.putMessages("QSG1", testrun.Size(2, 200), 100_000)
				profile, err := workload.BundledProfile("office")
				fx.check(err)
				generator, before := workload.New(profile, 1, fx.clock), fx.logBytes("QM01", "QM02")
				setClock := func(t time.Time) error { fx.clock = t; return fx.Tick() }
				for range testrun.Size(1, 8) {
					fx.advanceMinutes(1)
					fx.mustRun(member, "BACKUP CFSTRUCT(APP1)")
					end := fx.clock.Add(59 * time.Minute)
					generator.Pause(fx.clock)
					_, err := generator.Run(b.Context(), fx.Connect("QSG1"), end, setClock)
					fx.check(errors.Join(err, setClock(end)))
				}
				b.ReportMetric(float64(fx.logBytes("QM01", "QM02")-before)/1e6, "application-log-MB")
				b.ReportMetric(float64(fx.failAndRecover(DefaultStructure))/1e6, "recover-read-MB")
			}
		})
	}
}
