package logmap_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// These tests cover where the recovery of a coupling facility structure, which holds shared
// queues, starts to read the log. A log position is either an RBA, a byte address in the
// log of one member (queue manager), or an LRSN, a timestamp common to all members.
//
// A backup leaves out the activity of the last seconds before it starts, so a recovery must
// read those seconds from the log. The EXCLINT parameter of the backup command says how many
// seconds. MQ does not display the value that was used, so logmap assumes the largest:
// MaxExclint, which is 600 seconds.

// AddDuration must move an LRSN back by 600 seconds in each of the forms that MQ prints.
func TestAddDuration(t *testing.T) {
	for text, want := range map[string]string{
		"E2BE5A33AE40":     "E2BE57F779E0",     // 6 bytes
		"0000E2BE5A33AE40": "E2BE57F779E0",     // 6 bytes with leading zeros
		"E2BE5A33AE400000": "E2BE57F779E00000", // 8 bytes with trailing zeros
		"000000000001":     "000000000001",     // would become negative, so it stays unchanged
	} {
		l, err := bsds.ParseLRSN(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := logmap.AddDuration(l, -logmap.MaxExclint).String(); got != want {
			t.Errorf("%s minus 600 s = %s, want %s", text, got, want)
		}
	}
}

// midnight is hour 0. The tests give times in hours after it.
var midnight = time.Date(2026, time.May, 25, 0, 0, 0, 0, time.UTC)

func timeAt(hour float64) time.Time { return midnight.Add(time.Duration(hour * float64(time.Hour))) }

func lrsnAt(hour float64) bsds.LRSN {
	l, _ := bsds.LRSNAt(timeAt(hour))
	return l
}

func rba(value uint64) bsds.RBA {
	r, _ := bsds.NewRBA(value, bsds.Width6)
	return r
}

// idleGroup returns a group whose only member logs so little that it is still writing the
// log data set that it opened at hour 0. The member backed up structure OLD at hour 50
// and structure NEW at hour 70. Each backup ended at the moment at which it started.
func idleGroup() *zos.Group {
	report := &bsds.Report{}
	// The member's log inventory (BSDS) lists that one data set.
	report.Active[0] = []bsds.Log{{DataSet: "DS01", Start: rba(0x1000), End: rba(0x1FFF), StartLRSN: lrsnAt(0), Status: bsds.NotReusable}}
	g := &zos.Group{Observed: timeAt(71), Members: []zos.Member{{Name: "QMBK", BSDS: report}}}
	// The command DISPLAY USAGE reports the LRSN of the oldest backup of any structure, here
	// that of OLD. Printed means that the command's output had this row.
	g.Members[0].Usage.Structures = zos.OldestLRSN{From: lrsnAt(50), Printed: true}
	for name, hour := range map[string]float64{"OLD": 50, "NEW": 70} {
		start, backupTime := rba(0x1000+uint64(hour)), mq.LocalTimestamp(timeAt(hour))
		backup := zos.Backup{Known: true, Status: zos.Active, QueueManager: "QMBK", Start: start, End: start, EndedAt: backupTime}
		g.Structures = append(g.Structures, zos.Structure{Name: name, Backup: backup})
		// CSQE120I is the message that MQ issues when a backup starts.
		g.Events = append(g.Events, zos.Event{Member: "QMBK", ID: "CSQE120I", At: backupTime, Structure: name, Values: map[string]string{"RBA": start.String()}})
	}
	return g
}

// RecoveryStart must return the LRSN that is 600 seconds before the earliest time at which
// the backup can have started. It has three sources for that time, each building on the
// one before:
//
//  1. The log inventory shows that both backups started at hour 0 or later.
//  2. DISPLAY USAGE shows that no backup started before hour 50.
//  3. The start messages show that NEW started 20 hours after OLD, which makes hour 70.
//     They carry local times, and the configured time zone may be wrong. So they are used
//     only for such a difference, which is added to the LRSN from DISPLAY USAGE.
func TestRecoveryStartOnIdleMember(t *testing.T) {
	for name, test := range map[string]struct {
		change                   func(*zos.Group)
		wantOldHour, wantNewHour float64 // earliest hour at which the backups of OLD and NEW can have started, given the data
	}{
		"all data is available": {change: func(*zos.Group) {}, wantOldHour: 50, wantNewHour: 70},
		"messages of other backups": {change: func(g *zos.Group) {
			e := g.Events[slices.IndexFunc(g.Events, func(e zos.Event) bool { return e.Structure == "NEW" })]
			g.Events = []zos.Event{e, e, e, e}
			g.Events[0].At.Time = e.At.Add(time.Minute)
			g.Events[1].Member = "QMA1"
			g.Events[2].Structure = "OTHER"
			g.Events[3].Values = map[string]string{"RBA": "000000001001"}
		}, wantOldHour: 50, wantNewHour: 50},
		"another member reports a newer backup": {change: func(g *zos.Group) {
			other := zos.Member{Usage: zos.LogUsage{Structures: zos.OldestLRSN{From: lrsnAt(60)}}}
			g.Members = []zos.Member{other, g.Members[0], other}
		}, wantOldHour: 50, wantNewHour: 70},
		"no start messages": {change: func(g *zos.Group) { g.Events = nil }, wantOldHour: 50, wantNewHour: 50},
		// The start messages are present, but there is no LRSN to add their difference to.
		"no DISPLAY USAGE": {change: func(g *zos.Group) { g.Members[0].Usage = zos.LogUsage{} }, wantOldHour: 0, wantNewHour: 0},
		// DISPLAY USAGE says hour 60, and there are no start messages. The backup of OLD had
		// already ended by then, so hour 60 is ignored for OLD and used only for NEW.
		"DISPLAY USAGE contradicts the backup of OLD": {
			change:      func(g *zos.Group) { g.Events, g.Members[0].Usage.Structures.From = nil, lrsnAt(60) },
			wantOldHour: 0, wantNewHour: 60,
		},
		// Local times are read in the zone of g.Observed. Their difference stays the same.
		"wrong time zone": {
			change:      func(g *zos.Group) { g.Observed = g.Observed.In(time.FixedZone("", -5*3600)) },
			wantOldHour: 50, wantNewHour: 70,
		},
	} {
		g := idleGroup()
		test.change(g)
		for structure, hour := range map[string]float64{"OLD": test.wantOldHour, "NEW": test.wantNewHour} {
			s, _ := g.Structure(structure)
			start, ok := logmap.NewGroup(g).RecoveryStart(s)
			got, _ := start.Earliest.Time()
			// The result may be up to two seconds too early, but never too late.
			if tooEarlyBy := timeAt(hour).Add(-logmap.MaxExclint).Sub(got); !ok || tooEarlyBy < 0 || tooEarlyBy > 2*time.Second {
				t.Errorf("%s: %s starts at %s, want 600 s before %s", name, structure, got, timeAt(hour))
			}
		}
	}
}

// FirstRBA must map a time to the byte address (RBA) at which to start reading: the start
// of the first log data set that may hold records from that time on or, if such records
// may be in a gap between two data sets, the start of the gap.
func TestFirstRBA(t *testing.T) {
	newLog := func(start uint64, fromHour, toHour float64) bsds.Log {
		return bsds.Log{DataSet: "A", Start: rba(start), End: rba(start + 0xFFF), StartLRSN: lrsnAt(fromHour), EndLRSN: lrsnAt(toHour)}
	}
	report := &bsds.Report{}
	report.Archive[0] = []bsds.Log{newLog(0x1000, 1, 2), newLog(0x3000, 3, 4), newLog(0x4000, 5, 6)} // the range from 0x2000 is a gap
	m := logmap.New(&zos.Member{BSDS: report})
	for hour, want := range map[float64]uint64{1.5: 0x1000, 2: 0x1000, 2.5: 0x2000, 3.5: 0x3000, 4.5: 0x4000, 7: 0x4000} {
		if got, err := m.FirstRBA(lrsnAt(hour)); err != nil || got != rba(want) {
			t.Errorf("hour %v: got %s, %v; want %X", hour, got, err, want)
		}
	}
	if _, err := m.FirstRBA(lrsnAt(0.5)); !errors.Is(err, logmap.ErrTooOld) {
		t.Errorf("time before the first log: error = %v, want ErrTooOld", err)
	}
	// Without its LRSNs, the second data set is no longer known to end before hour 4.5, so it
	// and the gap before it must be read.
	report.Archive[0][1].StartLRSN, report.Archive[0][1].EndLRSN = bsds.LRSN{}, bsds.LRSN{}
	if got, _ := m.FirstRBA(lrsnAt(4.5)); got != rba(0x2000) {
		t.Errorf("an archive log without LRSNs was skipped: got %s, want 2000", got)
	}
}

func TestRangeOutsideTheBSDSIsNotReadable(t *testing.T) {
	m := logmap.New(&idleGroup().Members[0])
	for i, got := range []logmap.Availability{
		m.CheckRange(rba(0x1000), rba(0x1FFF)),
		m.CheckRange(rba(0x1000), rba(0x2000)),
		m.CheckRange(rba(0x0FFF), rba(0x1FFF)),
		m.CheckRange(rba(0x1000), bsds.RBA{}),
		m.CheckFromLRSN(bsds.LRSN{}),
	} {
		if (got.State == logmap.Readable) != (i == 0) {
			t.Errorf("case %d: got %+v", i, got)
		}
	}
}

// A backup ends in either pass of the repeated hour. The range of each start must contain the
// real one, and must not reach back to where the idle member began its log.
func TestRecoveryStartInRepeatedHour(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/Chicago", "Australia/Sydney"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		_, change := time.Date(2027, time.January, 1, 0, 0, 0, 0, zone).ZoneBounds()
		if change.IsDST() {
			_, change = change.ZoneBounds()
		}
		for _, oldest := range []time.Time{change.Add(-30 * time.Minute), change.Add(30 * time.Minute)} {
			times := map[string]time.Time{"OLD": oldest, "NEW": change.Add(70 * time.Minute)}
			g := idleGroup()
			g.Observed = change.Add(2 * time.Hour)
			g.Members[0].Usage.Structures.From, _ = bsds.LRSNAt(oldest)
			for i := range g.Structures {
				g.Structures[i].Backup.EndedAt = mq.LocalTimestamp(times[g.Structures[i].Name])
				g.Events[i].At = g.Structures[i].Backup.EndedAt
			}
			for _, s := range g.Structures {
				start, _ := logmap.NewGroup(g).RecoveryStart(&s)
				earliest, _ := start.Earliest.Time()
				latest, _ := start.Latest.Time()
				at := times[s.Name]
				if earliest.After(at.Add(-logmap.MaxExclint)) || earliest.Before(at.Add(-2*time.Hour)) || latest.Before(at) {
					t.Errorf("%s started at %s, but the range is %s to %s", s.Name, at.UTC(), earliest, latest)
				}
			}
		}
	}
}
