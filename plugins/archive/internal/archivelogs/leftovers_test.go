package archivelogs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// wrappedSite is healthyGroup after the BSDS of its first member has dropped archive logs 1 to 3,
// and a task that may delete them.
type wrappedSite struct {
	t       *testing.T
	group   *zos.Group
	member  *zos.Member
	request sdk.Request
	dropped bsds.Log // archive log 1
}

func newWrappedSite(t *testing.T) *wrappedSite {
	t.Helper()
	s := &wrappedSite{t: t, group: healthyGroup(t), request: newGroupRequest(t, recovery.Conservative, nil)}
	s.member = &s.group.Members[0]
	s.dropped = s.member.BSDS.Archive[0][0]
	for c := range bsds.Copies {
		s.member.BSDS.Archive[c] = s.member.BSDS.Archive[c][3:]
	}
	s.request.OptedIn = []sdk.Kind{sdk.KindDelete}
	s.request.Retention.DeletesUnlisted = true
	return s
}

// catalogue adds a data set under the prefix of each copy. It was created some days after log 1.
func (s *wrappedSite) catalogue(suffix string, days int) {
	for c := range bsds.Copies {
		entry := *catalogEntry(s.t, s.group, c+1, 1)
		entry.Name = fmt.Sprintf("MQ.QMA1.ARC%d.%s", c+1, suffix)
		entry.Creation = entry.Creation.AddDate(0, 0, days)
		s.member.Archives.NonVSAM = append(s.member.Archives.NonVSAM, entry)
	}
}

// rename replaces a text in the first member's prefixes and names.
func (s *wrappedSite) rename(from, to string) {
	replace := func(text *string) { *text = strings.Replace(*text, from, to, 1) }
	for c := range bsds.Copies {
		for i := range s.member.BSDS.Archive[c] {
			replace(&s.member.BSDS.Archive[c][i].DataSet)
		}
		replace(&s.member.Searched[c])
		s.member.Archive[fmt.Sprint("ARCPFX", c+1)] = s.member.Searched[c]
	}
	for i := range s.member.Archives.NonVSAM {
		replace(&s.member.Archives.NonVSAM[i].Name)
	}
}

// lastQualifiers returns the ends of the names of the first member's actions with numbers below 4.
func lastQualifiers(plan sdk.Plan) string {
	var list []string
	for _, a := range plan.Actions {
		if name := a.Segment.Name; a.QueueManager == "QMA1" && name[len(name)-7:] < "0000004" {
			list = append(list, strings.ReplaceAll(name[len(name)-8:], "0", ""))
		}
	}
	return strings.Join(list, " ")
}

func TestUnlistedLogs(t *testing.T) {
	const all = "A1 B1 A2 B2 A3 B3"
	onBothCopies := func(s *wrappedSite, number int, change func(*idcams.NonVSAM)) {
		change(catalogEntry(s.t, s.group, 1, number))
		change(catalogEntry(s.t, s.group, 2, number))
	}
	remove := func(s *wrappedSite, number int) {
		uncatalogue(s.group, map[string]bool{dataSetName(1, number): true, dataSetName(2, number): true})
	}
	for name, c := range map[string]struct {
		change  func(*wrappedSite)
		deleted string
		stays   string // in the finding log-not-removed; empty if there must be none
	}{
		"with the permission":           {change: func(*wrappedSite) {}, deleted: all},
		"without it":                    {change: func(s *wrappedSite) { s.request.Retention.DeletesUnlisted = false }, stays: "6 data sets of QMA1"},
		"the oldest listed log is gone": {change: func(s *wrappedSite) { remove(s, 4) }, deleted: all},
		"the oldest listed log has not expired": {deleted: all, change: func(s *wrappedSite) {
			onBothCopies(s, 4, func(e *idcams.NonVSAM) { e.Expiration.Day = s.group.Observed.AddDate(0, 0, 9) })
		}},
		"the oldest listed log was written again": {stays: "as long as the oldest log", change: func(s *wrappedSite) {
			onBothCopies(s, 4, func(e *idcams.NonVSAM) { e.Creation = e.Creation.AddDate(0, 0, 9) })
		}},
		"max_deletes": {change: func(s *wrappedSite) { s.request.Retention.MaxDeletes = 2 }, deleted: "A1 B1 A2 B2"},
		"max_percent": {change: func(s *wrappedSite) { s.request.Retention.MaxPercent = 10 }},
		"margin":      {change: func(s *wrappedSite) { s.request.Retention.Margin = 30 }, stays: "as long as the oldest log"},
		"keep_newest": {change: func(s *wrappedSite) { s.request.Retention.KeepNewest = 30 }, stays: "as long as the oldest log"},
		"a window that no run has seen begin": {change: func(s *wrappedSite) {
			s.request.Retention.RecoveryWindow = time.Hour
			s.group.BackupPoints.Longest = time.Hour
		}},
		"no window and no note": {change: func(s *wrappedSite) { s.group.Notes = nil }},
		"a hold":                {change: func(s *wrappedSite) { s.group.Holds = []agentstate.Hold{{ID: "1", On: "QSG1"}} }},
		"a hold on an unlisted log": {change: func(s *wrappedSite) {
			s.group.Holds = []agentstate.Hold{{ID: "1", On: "QMA1", Segment: dataSetName(1, 3)}}
		}},
		"a note": {change: func(s *wrappedSite) {
			s.group.Notes = append(s.group.Notes, agentstate.Note{ID: "9", On: "QMA1", Kind: agentstate.PageSetBackup, At: s.dropped.EndTime, Position: s.dropped.End.String()})
		}},
		"a unit in doubt":                       {change: func(s *wrappedSite) { s.member.Usage.Unit = zos.OldestRBA{From: s.dropped.End, Printed: true} }},
		"an offline page set":                   {change: func(s *wrappedSite) { s.member.Offline = map[string]zos.Position{"7": s.dropped.End} }},
		"the BSDS of another member is unknown": {change: func(s *wrappedSite) { s.group.Members[1].BSDS = nil }},

		"one has not expired": {deleted: "A1 B1 A3 B3", change: func(s *wrappedSite) {
			onBothCopies(s, 2, func(e *idcams.NonVSAM) { e.Expiration.Day = s.group.Observed.AddDate(0, 0, 9) })
		}},
		"one never expires": {deleted: "A1 B1 A3 B3", stays: "never expires", change: func(s *wrappedSite) {
			onBothCopies(s, 2, func(e *idcams.NonVSAM) { e.Expiration.Never = true })
		}},
		"one is on tape": {deleted: "A1 B1 A3 B3", change: func(s *wrappedSite) {
			onBothCopies(s, 2, func(e *idcams.NonVSAM) { e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}} })
		}},
		"one is on an unknown device": {deleted: "A1 B1 A3 B3", stays: "not known to be disks", change: func(s *wrappedSite) {
			onBothCopies(s, 2, func(e *idcams.NonVSAM) { e.Volumes = []idcams.Volume{{Serial: "X", Device: "00000000"}} })
		}},
		"one has another form of name": {change: func(s *wrappedSite) { s.catalogue("A0000000", 0) }, deleted: all, stays: "TSTAMP(EXT) does not"},
		"one has a longer prefix":      {change: func(s *wrappedSite) { s.catalogue("OLD.D2026001.T0000000.A0000000", 0) }, deleted: all},

		"IBM's prefix": {change: func(s *wrappedSite) { s.rename("MQ.QMA1.ARC", "CSQARC") }, stays: "IBM's default"},
		"a prefix that was changed": {stays: "do not show that it writes", change: func(s *wrappedSite) {
			s.member.Archive["ARCPFX1"] = "NEW1"
			s.member.Archive["ARCPFX2"] = "NEW2"
		}},
		"another member has the prefix": {stays: "QMA2 also uses", change: func(s *wrappedSite) {
			s.group.Members[1].Archive = zos.Parameters{"ARCPFX1": "MQ.QMA1.ARC1", "ARCPFX2": "MQ.QMA1.ARC2"}
		}},
		"another member had the prefix": {stays: "QMA2 also uses", change: func(s *wrappedSite) {
			for c := range bsds.Copies {
				s.group.Members[1].BSDS.Archive[c][0].DataSet = fmt.Sprintf("MQ.QMA1.ARC%d.D2020001.T0000000.A0000500", c+1)
			}
		}},
		"another target has the prefix": {stays: "target MQ02 also uses", change: func(s *wrappedSite) {
			s.group.OtherPrefixUsers = map[string][]string{"MQ.QMA1.ARC1": {"target MQ02"}, "MQ.QMA1.ARC2": {"target MQ02"}}
		}},
		"a second writer with low numbers": {change: func(s *wrappedSite) { s.catalogue("D2026150.T0000000.A0000002", 0) }, stays: "not older than"},
		"an old log was restored":          {change: func(s *wrappedSite) { s.catalogue("D2026001.T0000000.A0000000", 9) }, stays: "not older than"},
		"logs from before a cold start":    {change: func(s *wrappedSite) { s.catalogue("D2020001.T0000000.A0000900", -900) }, stays: "not older than"},
		"a restored BSDS lacks an offload": {change: func(s *wrappedSite) { s.catalogue("D2026148.T2359590.A0000024", 1) }, stays: "not older than"},
		"an offload is running":            {change: func(s *wrappedSite) { s.catalogue("D2026148.T2359590.A0000025", 1) }, deleted: all},

		"a cold start, after which the numbers begin again": {stays: "cold start", change: func(s *wrappedSite) {
			s.catalogue("D2020001.T0000000.A0000900", -900)
			for number := 1; number <= 3; number++ {
				remove(s, number)
			}
		}},
		"a failed offload has left a copy": {change: func(s *wrappedSite) { s.catalogue("D2026148.T2359590.B0000900", 1) }, deleted: all},
		"no volume is understood": {stays: "The oldest, " + dataSetName(1, 1), change: func(s *wrappedSite) {
			forEachCatalogEntry(s.group, func(e *idcams.NonVSAM) { e.Volumes = nil })
		}},

		"a copy whose log someone else deleted": {change: func(s *wrappedSite) { remove(s, 2) }, deleted: "A1 B1 B2 A3 B3"},
		"likewise, without the permission": {stays: "4 data sets", change: func(s *wrappedSite) {
			remove(s, 2)
			s.request.Retention.DeletesUnlisted = false
		}},
		"a copy whose log mqhk deleted": {deleted: "B2", stays: "4 data sets", change: func(s *wrappedSite) {
			remove(s, 2)
			s.request.Retention.DeletesUnlisted = false
			deleted := zos.DeletedLog{Member: "QMA1", At: s.group.Observed}
			s.group.DeletedLogs = map[string]zos.DeletedLog{dataSetName(1, 2): deleted, dataSetName(2, 2): deleted}
		}},
		"mqhk deleted an earlier log of that name": {stays: "4 data sets", change: func(s *wrappedSite) {
			remove(s, 2)
			s.request.Retention.DeletesUnlisted = false
			deleted := zos.DeletedLog{Member: "QMA1", At: s.group.Observed.AddDate(-1, 0, 0)}
			s.group.DeletedLogs = map[string]zos.DeletedLog{dataSetName(1, 2): deleted, dataSetName(2, 2): deleted}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWrappedSite(t)
			c.change(s)
			plan := planGroup(t, s.group, s.request)
			if got := lastQualifiers(plan); got != c.deleted {
				t.Errorf("deleted %q, want %q", got, c.deleted)
			}
			stays := plantest.Text(plan, finding.LogNotRemoved)
			if !strings.Contains(stays, c.stays) || (stays == "") != (c.stays == "") {
				t.Errorf("log-not-removed: %q, want %q", stays, c.stays)
			}
		})
	}
}

// The two newest BSDS copies that exist stay, even if their logs go.
func TestNewestBSDSCopiesStay(t *testing.T) {
	g := healthyGroup(t)
	gone := map[string]bool{}
	for number := 4; number <= 24; number++ {
		gone[bsds.CopyName(dataSetName(2, number))] = true
	}
	uncatalogue(g, gone)
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, map[string]any{deleteCopySetting: int64(2)}))
	if got := lastQualifiers(plan); got != "A1 B1 A2 A3" {
		t.Errorf("deleted %s", got)
	}
}

// The BSDS copy of a log that is gone is deleted only if the log would be.
func TestBSDSCopyWithoutLog(t *testing.T) {
	g := healthyGroup(t)
	uncatalogue(g, map[string]bool{dataSetName(2, 1): true, dataSetName(2, 2): true, dataSetName(2, 18): true})
	forEachCatalogEntry(g, func(e *idcams.NonVSAM) {
		if e.Name == bsds.CopyName(dataSetName(2, 2)) { // someone has restored it
			e.Creation = e.Creation.AddDate(0, 1, 0)
		}
	})
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, map[string]any{deleteCopySetting: int64(2)}))
	for number, want := range map[int]bool{1: true, 2: false, 18: false} {
		name := bsds.CopyName(dataSetName(2, number))
		if got := slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Segment.Name == name }); got != want {
			t.Errorf("%s is deleted: %t", name, got)
		}
	}
}

// A few logs that have left the BSDS before the turn of their second copy are no alarm, but only
// if the runs prune the two copies in turn.
func TestFewSecondCopies(t *testing.T) {
	for name, c := range map[string]struct {
		logs       int
		change     func(*wrappedSite)
		isReported bool
	}{
		"19 logs": {logs: 19, change: func(*wrappedSite) {}},
		"20 logs": {logs: 20, change: func(*wrappedSite) {}, isReported: true},
		"the other copy is on tape": {logs: 1, isReported: true, change: func(s *wrappedSite) {
			forEachCatalogEntry(s.group, func(e *idcams.NonVSAM) {
				if strings.Contains(e.Name, ".ARC2.") {
					e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}}
				}
			})
		}},
		"max_deletes is reached": {logs: 1, isReported: true, change: func(s *wrappedSite) { s.request.Retention.MaxDeletes = 1 }},
		"the task prunes only that copy": {logs: 1, isReported: true, change: func(s *wrappedSite) {
			s.request.Config = newGroupRequest(s.t, recovery.Conservative, map[string]any{deleteCopySetting: int64(1)}).Config
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWrappedSite(t)
			s.request.Retention.DeletesUnlisted = false
			gone := map[string]bool{}
			for number := 1; number <= 3; number++ {
				gone[dataSetName(2, number)] = true
				gone[dataSetName(1, number)] = true
			}
			template := *catalogEntry(t, s.group, 1, 1)
			uncatalogue(s.group, gone)
			s.rename(".A00000", ".A00001") // so that there is room for lower numbers
			s.rename(".B00000", ".B00001")
			for number := 1; number <= c.logs; number++ {
				template.Name = fmt.Sprintf("MQ.QMA1.ARC1.D2026001.T0000000.A%07d", number)
				s.member.Archives.NonVSAM = append(s.member.Archives.NonVSAM, template)
			}
			c.change(s)
			isReported := slices.ContainsFunc(plantest.Findings(planGroup(t, s.group, s.request)), func(f finding.Finding) bool {
				return f.Code == finding.LogNotRemoved && strings.Contains(f.Message, "delete-unlisted-archive-logs")
			})
			if isReported != c.isReported {
				t.Errorf("the logs are reported: %t", isReported)
			}
		})
	}
}

// IBM's default parameters give the logs of all members equal names.
func TestEqualNames(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(first, second *bsds.Log, g *zos.Group)
		isDuplicate bool
	}{
		"on different tapes": {change: func(_, _ *bsds.Log, _ *zos.Group) {}},
		"on the same tape":   {isDuplicate: true, change: func(first, second *bsds.Log, _ *zos.Group) { second.Volume = first.Volume }},
		"on an unknown tape": {isDuplicate: true, change: func(_, second *bsds.Log, _ *zos.Group) { second.Volume = "" }},
		"one was catalogued": {isDuplicate: true, change: func(_, second *bsds.Log, _ *zos.Group) { second.Catalogued = bsds.Yes }},
		"one is in the catalog": {isDuplicate: true, change: func(first, _ *bsds.Log, g *zos.Group) {
			entries := &g.Members[0].Archives.NonVSAM
			(*entries)[0].Name = first.DataSet
		}},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthyGroup(t)
			first := &g.Members[0].BSDS.Archive[0][0]
			second := &g.Members[1].BSDS.Archive[0][0]
			for i, log := range []*bsds.Log{first, second} {
				log.DataSet = "CSQARC1.A0000001"
				log.Catalogued = bsds.No
				log.Unit = "TAPE"
				log.Volume = fmt.Sprint("T0000", i)
			}
			c.change(first, second, g)
			plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
			severity := plantest.Severity(plan, finding.DuplicateSegmentName)
			switch {
			case c.isDuplicate && (severity != "critical" || len(plan.Actions) > 0):
				t.Errorf("severity %q and %d actions, want critical and none", severity, len(plan.Actions))
			case !c.isDuplicate && (severity != "" || len(plan.Actions) == 0):
				t.Errorf("severity %q and %d actions, want no finding and some actions", severity, len(plan.Actions))
			}
		})
	}
}

// If the catalog cannot tell whether a held log exists, the last answer stands.
func TestHeldLogThatCannotBeChecked(t *testing.T) {
	for name, c := range map[string]struct {
		prefixes        string
		isShared        bool
		wasLost, isLost bool
	}{
		"it is back":                         {prefixes: "MQ.QMA1.ARC1", wasLost: true},
		"the prefix has changed":             {prefixes: "OLD1,OLD2"},
		"likewise, after a loss":             {prefixes: "OLD1,OLD2", wasLost: true, isLost: true},
		"it may be another member's":         {prefixes: "MQ.QMA1.ARC1", isShared: true},
		"likewise, and its own one was lost": {prefixes: "MQ.QMA1.ARC1", isShared: true, wasLost: true, isLost: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWrappedSite(t)
			s.group.Holds = []agentstate.Hold{{ID: "1", On: "QMA1"}}
			s.group.Known = []recovery.KnownSegment{{Library: "QMA1", HoldID: "1", Segment: "1", Position: "3", Prefixes: c.prefixes, WasLost: c.wasLost}}
			if c.isShared {
				s.group.Members[1].Archive = zos.Parameters{"ARCPFX1": "MQ.QMA1.ARC1"}
			}
			if text := plantest.Text(planGroup(t, s.group, s.request), finding.HeldLogLost); (text != "") != c.isLost {
				t.Errorf("held-log-lost: %q", text)
			}
		})
	}
}
