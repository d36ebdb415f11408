package logmap_test

import (
	"errors"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// AddDuration must move a log timestamp (LRSN) back by MaxExclint, which is 600 seconds.
// The cases are the 6-byte form, the 8-byte forms with leading and with trailing zeros,
// and an LRSN that would become negative and therefore stays unchanged.
func TestAddDuration(t *testing.T) {
	for text, want := range map[string]string{
		"E2BE5A33AE40": "E2BE57F779E0", "0000E2BE5A33AE40": "0000E2BE57F779E0", "E2BE5A33AE400000": "E2BE57F779E00000", "000000000001": "000000000001",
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

// idleGroup returns a group whose only member logs so little that its active log, opened
// at hour 0, is still current. The member backed up structure OLD at hour 50 and
// structure NEW at hour 70.
func idleGroup() *zos.Group {
	report := &bsds.Report{}
	report.Active[0] = []bsds.Log{{DataSet: "DS01", Start: rba(0x1000), End: rba(0x1FFF), StartLRSN: lrsnAt(0), Status: bsds.NotReusable}}
	g := &zos.Group{Observed: timeAt(71), Members: []zos.Member{{Name: "QMBK", BSDS: report}}}
	g.Members[0].Usage.Structures = zos.OldestLRSN{From: lrsnAt(50), Printed: true}
	for name, hour := range map[string]float64{"OLD": 50, "NEW": 70} {
		start, backupTime := rba(0x1000+uint64(hour)), mq.LocalTimestamp(timeAt(hour))
		backup := zos.Backup{Known: true, Status: zos.Active, QueueManager: "QMBK", Start: start, End: start, EndedAt: backupTime}
		g.Structures = append(g.Structures, zos.Structure{Name: name, Backup: backup})
		g.Events = append(g.Events, zos.Event{Member: "QMBK", ID: "CSQE120I", At: backupTime, Structure: name, Values: map[string]string{"RBA": start.String()}})
	}
	return g
}

// RecoveryStart returns the earliest time from which a recovery may read the log:
// MaxExclint before the backup started. The log inventory (BSDS) of an idle member shows
// only that the backup started after its active log was opened. RecoveryStart must narrow
// the time down with the oldest backup that DISPLAY USAGE reports and with the messages
// about the start of each backup (CSQE120I).
func TestRecoveryStartOnIdleMember(t *testing.T) {
	for name, test := range map[string]struct {
		change                   func(*zos.Group)
		wantOldHour, wantNewHour float64 // earliest hour at which the backups of OLD and NEW can have started, given the data
	}{
		"all data is available":                       {func(*zos.Group) {}, 50, 70},
		"no start messages":                           {func(g *zos.Group) { g.Events = nil }, 50, 50},
		"no DISPLAY USAGE":                            {func(g *zos.Group) { g.Members[0].Usage = zos.LogUsage{} }, 0, 0},
		"DISPLAY USAGE contradicts the backup of OLD": {func(g *zos.Group) { g.Events, g.Members[0].Usage.Structures.From = nil, lrsnAt(60) }, 0, 60},
		"wrong time zone":                             {func(g *zos.Group) { g.Observed = g.Observed.In(time.FixedZone("", -5*3600)) }, 50, 70},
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
	report.Archive[0][1].StartLRSN, report.Archive[0][1].EndLRSN = bsds.LRSN{}, bsds.LRSN{}
	if got, _ := m.FirstRBA(lrsnAt(4.5)); got != rba(0x2000) {
		t.Errorf("an archive log without LRSNs was skipped: got %s, want 2000", got)
	}
}
