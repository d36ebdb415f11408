package cfbackup

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// aged puts the backup of the first structure into the third newest archive, some
// hours back, so that archives are needed.
func aged(g *zos.Group) *zos.Structure {
	s := &g.Structures[0]
	taker, _ := g.Member(s.Backup.QueueManager)
	log := taker.BSDS.Archive[0][len(taker.BSDS.Archive[0])-6]
	s.Backup.Start, s.Backup.End = log.Start, log.Start
	for i := range g.Repository {
		if g.Repository[i].Structure == s.Name {
			g.Repository[i].Start, g.Repository[i].End = s.Backup.Start, s.Backup.End
		}
	}
	for i := range g.Members {
		g.Members[i].Usage.Structures = zos.LRSNNeed{From: log.StartLRSN, Printed: true}
	}
	return s
}

// uncatalogue takes an archive of both copies out of the catalog of a member.
func uncatalogue(m *zos.Member, back int) {
	for c := range bsds.Copies {
		name := m.BSDS.Archive[c][len(m.BSDS.Archive[c])-back].DataSet
		m.Archives.Missing = append(m.Archives.Missing, name)
		var left []idcams.NonVSAM
		for _, e := range m.Archives.NonVSAM {
			if e.Name != name {
				left = append(left, e)
			}
		}
		m.Archives.NonVSAM = left
	}
}

// What makes a recovery fail, or leaves it not known whether it would.
func TestReadiness(t *testing.T) {
	tests := map[string]struct {
		change func(*zos.Group, *zos.Structure)
		want   answer
		reason string
	}{
		"all is there":         {func(*zos.Group, *zos.Structure) {}, yes, ""},
		"never backed up":      {func(_ *zos.Group, s *zos.Structure) { s.Backup = zos.Backup{Known: true, Status: zos.None} }, no, "never backed up"},
		"the backup not told":  {func(_ *zos.Group, s *zos.Structure) { s.Backup = zos.Backup{} }, notKnown, "not known"},
		"being recovered":      {func(_ *zos.Group, s *zos.Structure) { s.Status = zos.InRecover }, no, "CSQE101I"},
		"the level not told":   {func(_ *zos.Group, s *zos.Structure) { s.Defined.Level = zos.Number{} }, notKnown, "CFLEVEL"},
		"no row of it":         {func(g *zos.Group, s *zos.Structure) { g.Repository = g.Repository[1:] }, no, "CSQE109E"},
		"another row":          {func(g *zos.Group, s *zos.Structure) { g.Repository[0].QueueManager = "QMA1" }, notKnown, "another backup"},
		"no table":             {func(g *zos.Group, s *zos.Structure) { g.Repository, g.HasRepository = nil, false }, notKnown, "was not read"},
		"Db2 has ended":        {func(g *zos.Group, _ *zos.Structure) { each(g, func(m *zos.Member) { m.DB2Connection = "PENDING" }) }, no, "00C50006"},
		"nobody tells of Db2":  {func(g *zos.Group, _ *zos.Structure) { each(g, func(m *zos.Member) { m.DB2Connection = "" }) }, notKnown, "Db2"},
		"a BSDS is missing":    {func(g *zos.Group, _ *zos.Structure) { g.Members[0].BSDS = nil }, notKnown, "QMA1"},
		"the taker's BSDS":     {func(g *zos.Group, _ *zos.Structure) { g.Members[2].BSDS = nil }, notKnown, "QMBK"},
		"a member has left":    {func(_ *zos.Group, s *zos.Structure) { s.Backup.Logs = append(s.Backup.Logs, "QMZ9") }, notKnown, "no such member"},
		"both copies are gone": {func(g *zos.Group, _ *zos.Structure) { uncatalogue(&g.Members[2], 5) }, no, "not catalogued"},
		"gone, and not needed": {func(g *zos.Group, _ *zos.Structure) { uncatalogue(&g.Members[2], 12) }, yes, ""},
		"being backed up":      {func(_ *zos.Group, s *zos.Structure) { s.Status = zos.InBackup }, notKnown, "CSQE101I"},
		"its state is unknown": {func(_ *zos.Group, s *zos.Structure) { s.Status = zos.Unknown }, notKnown, "UNKNOWN"},
		"CSQ_ADMIN has failed": {func(g *zos.Group, _ *zos.Structure) { g.Admin.Status = zos.Failed }, notKnown, "CSQ_ADMIN"},
		"an answer is torn": {func(g *zos.Group, _ *zos.Structure) {
			g.Open = append(g.Open, finding.New(finding.FactsUnreadable, "it is shown twice"))
		}, notKnown, "shown twice"},
		"an image that is not written": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.End, _ = g.Members[2].Log.Latest.Add(1 << 20)
			g.Repository[0].End = s.Backup.End
		}, notKnown, "after the latest RBA"},
		"the archives were made later": {func(g *zos.Group, _ *zos.Structure) {
			for i := range g.Members[2].Archives.NonVSAM {
				g.Members[2].Archives.NonVSAM[i].Creation = g.Observed.Add(12 * day)
			}
		}, notKnown, "catalog does not show"},
		"a member needs older log, which is gone": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.EndedAt.Time = s.Backup.EndedAt.Add(-time.Hour)
			logs := g.Members[2].BSDS.Archive[0]
			g.Members[0].Usage.Structures.From = logs[len(logs)-12].StartLRSN
			uncatalogue(&g.Members[2], 12)
		}, notKnown, "not catalogued"},
		"one member's newer LRSN hides no gap": {func(g *zos.Group, _ *zos.Structure) {
			logs := g.Members[2].BSDS.Archive[0]
			g.Members[0].Usage.Structures.From = logs[len(logs)-6].EndLRSN
			uncatalogue(&g.Members[2], 7)
		}, notKnown, "not catalogued"},
		"a newer row beside its own": {func(g *zos.Group, _ *zos.Structure) {
			row := g.Repository[0]
			row.QueueManager, row.At.Time = "QMA1", row.At.Add(time.Minute)
			g.Repository = append(g.Repository, row)
		}, notKnown, "another backup"},
		"never catalogued": {func(g *zos.Group, _ *zos.Structure) {
			uncatalogue(&g.Members[2], 5)
			for c := range bsds.Copies {
				logs := g.Members[2].BSDS.Archive[c]
				logs[len(logs)-5].Catalogued = bsds.No
			}
		}, notKnown, "catalog does not show"},
		"of another that LOGS does not name": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.Logs = []string{"QMBK"}
			uncatalogue(&g.Members[0], 4)
		}, notKnown, "QMA1"},
		"the BSDS begins later": {func(g *zos.Group, _ *zos.Structure) {
			for c := range bsds.Copies {
				g.Members[2].BSDS.Archive[c] = g.Members[2].BSDS.Archive[c][22:]
			}
		}, no, "QMBK"},
		"no LRSNs": {func(g *zos.Group, _ *zos.Structure) {
			for c := range bsds.Copies {
				for i := range g.Members[2].BSDS.Archive[c] {
					g.Members[2].BSDS.Archive[c][i].StartLRSN, g.Members[2].BSDS.Archive[c][i].EndLRSN = bsds.LRSN{}, bsds.LRSN{}
				}
			}
		}, notKnown, "LRSN"},
		"the print is older than the log": {func(g *zos.Group, _ *zos.Structure) {
			end := currentLog(g.Members[0].BSDS).End
			g.Members[0].Log.Latest, _ = end.Add(1 << 20)
		}, notKnown, "ends before that"},
		"no clock": {func(g *zos.Group, _ *zos.Structure) { g.Observed = time.Time{} }, notKnown, "how old"},
		"a backup in the future": {func(g *zos.Group, s *zos.Structure) {
			s.Backup.EndedAt = mq.Stamp{Time: s.Backup.EndedAt.Add(day)}
		}, notKnown, "how old"},
		"addresses of another width": {func(g *zos.Group, s *zos.Structure) { s.Backup.Start = zos.Position{} }, notKnown, ""},
		"a member that never used it": {func(g *zos.Group, s *zos.Structure) {
			s.Connections[0].Status = zos.None
			s.Backup.Logs = []string{"QMBK"}
		}, yes, ""},
		"LOGS is blank: it is all":     {func(g *zos.Group, s *zos.Structure) { s.Backup.Logs, s.Connections = nil, nil; g.Members[0].BSDS = nil }, notKnown, "QMA1"},
		"the log that is written next": {func(g *zos.Group, s *zos.Structure) { g.Members[1].BSDS.HighestWritten = zos.Position{} }, yes, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := made()
			s := aged(&g)
			test.change(&g, s)
			v := viewOf(t, &g, nil)
			r := v.ready[s.Name]
			if r.answer != test.want || !strings.Contains(strings.Join(r.reasons, "; "), test.reason) {
				t.Errorf("%s %v, want %s %q", r.answer, r.reasons, test.want, test.reason)
			}
			if whole, _ := v.whole(); whole > r.answer {
				t.Errorf("the group: %s", whole)
			}
		})
	}
}

func each(g *zos.Group, do func(*zos.Member)) {
	for i := range g.Members {
		do(&g.Members[i])
	}
}

// Archives that may be deleted before the next backup are told, as long as they are
// in no other data set; that they are there now makes the answer a yes.
func TestExpiring(t *testing.T) {
	today := time.Date(2026, time.May, 28, 0, 0, 0, 0, time.UTC)
	expiring := func(g *zos.Group, day time.Time, never bool) {
		m := &g.Members[2]
		for i := range m.Archives.NonVSAM {
			m.Archives.NonVSAM[i].Expiration = idcams.Expiration{Known: true, Day: day, Never: never}
		}
	}
	for name, test := range map[string]struct {
		day   time.Time
		never bool
		risk  bool
	}{
		"today": {today, false, true}, "long ago": {today.AddDate(-1, 0, 0), false, true}, "tomorrow": {today.AddDate(0, 0, 1), false, false},
		"none": {time.Time{}, false, false}, "never": {today, true, false},
	} {
		g := made()
		s := aged(&g)
		expiring(&g, test.day, test.never)
		r := viewOf(t, &g, nil).ready[s.Name]
		if r.answer != yes || strings.Contains(strings.Join(r.risks, "; "), "may be deleted") != test.risk {
			t.Errorf("%s: %s, risks %v", name, r.answer, r.risks)
		}
	}
	g := made() // the images are in active logs: what expires is not needed
	expiring(&g, today, false)
	if r := viewOf(t, &g, nil).ready[g.Structures[0].Name]; len(r.risks) > 0 {
		t.Errorf("%v", r.risks)
	}
}

// The minutes are the log to be read by the rate of the task, rounded up.
func TestMinutes(t *testing.T) {
	g := made()
	name := g.Structures[0].Name
	slow, quick := viewOf(t, &g, map[string]any{"recovery_rate": int64(1 << 20)}).ready[name], viewOf(t, &g, map[string]any{"recovery_rate": int64(10 << 20)}).ready[name]
	if !slow.counts || slow.bytes <= 0 || slow.takes < 9*quick.takes || slow.takes > 11*quick.takes {
		t.Errorf("%s and %s for %d bytes", slow.takes, quick.takes, slow.bytes)
	}
	for d, want := range map[time.Duration]string{0: "0", time.Second: "1", 60 * time.Second: "1", 61 * time.Second: "2"} {
		if got := minutes(d); got != want {
			t.Errorf("%s: %s", d, got)
		}
	}
}

// In the hour that comes twice a backup is taken for the older of the two; without a
// zone a stamp is read with the offset that the observation has.
func TestClock(t *testing.T) {
	at := func(text string) time.Time {
		when, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return when
	}
	stamp, err := mq.ParseStamp("2026-10-25 02.30.00")
	if err != nil {
		t.Fatal(err)
	}
	now := at("2026-10-25T03:00:00+01:00")
	for zone, want := range map[string]time.Duration{"Europe/Berlin": 90 * time.Minute, "": 30 * time.Minute, "No/Where": 30 * time.Minute} {
		if age, ok := newClock(now, zone).age(stamp); age != want || !ok {
			t.Errorf("%q: %s, %v", zone, age, ok)
		}
	}
	if _, ok := newClock(time.Time{}, "Europe/Berlin").age(stamp); ok {
		t.Error("an age without a clock")
	}
	if _, ok := newClock(now.Add(-2*time.Hour), "Europe/Berlin").age(stamp); ok {
		t.Error("an age of the future")
	}
}
