package archives_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// The logs of the tests: each range has 4096 bytes and lasts 1000 seconds, and
// range 0 begins at firstByte.
const (
	firstByte  = 0x100000
	rangeBytes = 0x1000
	rangeTime  = 1000 * time.Second
)

// began is when range 0 of every member was begun.
var began = time.Date(2026, time.May, 27, 12, 0, 0, 0, time.UTC)

func rba(value uint64) bsds.RBA {
	a, err := bsds.NewRBA(value, bsds.Six)
	if err != nil {
		panic(err)
	}
	return a
}

// in gives a place within a range.
func in(k int) bsds.RBA { return rba(uint64(firstByte + k*rangeBytes + 0x123)) }

// at gives the LRSN of a time after range 0 was begun.
func at(after time.Duration) bsds.LRSN {
	l, ok := bsds.LRSNAt(began.Add(after))
	if !ok {
		panic("no LRSN of " + after.String())
	}
	return l
}

// during gives the LRSN of the middle of a range.
func during(k int) bsds.LRSN { return at(time.Duration(k)*rangeTime + rangeTime/2) }

// rangeLog is a range of a log. The last one of a member is being written.
func rangeLog(k int, name string, written bool) bsds.Log {
	start := uint64(firstByte + k*rangeBytes)
	log := bsds.Log{DataSet: name, Start: rba(start), End: rba(start + rangeBytes - 1), StartLRSN: at(time.Duration(k) * rangeTime), StartTime: began.Add(time.Duration(k) * rangeTime)}
	if !written {
		log.EndLRSN, log.EndTime = at(time.Duration(k+1)*rangeTime), began.Add(time.Duration(k+1)*rangeTime)
	}
	return log
}

func archiveName(member string, side, k int) string {
	return fmt.Sprintf("MQP.%s.ARC%d.A%07d", member, side, k)
}

// member makes a queue manager of which ranges 0 to n-1 are archived twice and
// catalogued; the last three ranges are in active logs, n is being written. Its
// restart point is in n-1.
func member(name string, n int) zos.Member {
	m := zos.Member{
		Name: name, Status: zos.MemberActive, HasArchives: true, Searched: []string{"MQP." + name + ".ARC1", "MQP." + name + ".ARC2"},
		Usage: zos.LogUsage{Known: true, Restart: in(n - 1), PageSets: zos.LogNeed{From: in(n - 1), Printed: true}},
	}
	p := &bsds.Print{DataSet: "MQP." + name + ".BSDS01", Version: 1, Group: "QSG1", Member: name, HighestWritten: in(n)}
	for side := range bsds.Copies {
		for k := range n + 1 {
			if k > n-3 {
				active := rangeLog(k, fmt.Sprintf("MQP.%s.LOGCOPY%d.DS%02d", name, side+1, k%3+1), k == n)
				active.Status = bsds.Reusable
				if k == n {
					active.Status = bsds.NotReusable
				}
				p.Active[side] = append(p.Active[side], active)
			}
			if k == n {
				continue
			}
			log := rangeLog(k, archiveName(name, side+1, k), false)
			log.Volume, log.Catalogued = "MQA001", bsds.Yes
			p.Archive[side] = append(p.Archive[side], log)
			m.Archives.NonVSAM = append(m.Archives.NonVSAM, idcams.NonVSAM{
				Name: log.DataSet, Creation: began, Expiration: idcams.Expiration{Known: true},
				Volumes: []idcams.Volume{{Serial: "MQA001", Device: "3010200F"}},
			})
		}
	}
	m.BSDS = p
	return m
}

// structure makes one that was backed up by a member in some range.
func structure(name, by string, k int) zos.Structure {
	return zos.Structure{
		Name: name, Status: zos.Active, Defined: zos.Definition{Known: true, Level: zos.Of(5), Recover: zos.Yes},
		Backup: zos.Backup{Known: true, Status: zos.Active, QueueManager: by, Start: in(k), End: rba(in(k).Value() + 16), Logs: []string{by}},
	}
}

// pageSets is a note of a copy of the page sets of a member.
func pageSets(member string, id, k int) zos.Note {
	return zos.Note{On: member, ID: fmt.Sprint(id), Kind: "pageset-backup", At: began.Add(time.Duration(k) * rangeTime), Position: in(k).String(), Line: 2}
}

// usual makes a sound group: QMA1 and QMBK with 12 archived ranges each, copies of
// the page sets from range 8, and APPL1 backed up by QMBK in range 10. Restart
// needs range 11 on, the structure 9 on (its own range begins less than 600 seconds
// after that), and the page sets from 5 on, with three ranges before theirs.
func usual() *zos.Group {
	now := began.Add(12*rangeTime + rangeTime/2)
	return &zos.Group{
		Name: "QSG1", Observed: now, Now: mq.LocalStamp(now),
		Members:    []zos.Member{member("QMA1", 12), member("QMBK", 12)},
		Structures: []zos.Structure{structure("APPL1", "QMBK", 10)},
		Notes:      []zos.Note{pageSets("QMA1", 1, 8), pageSets("QMBK", 2, 8)},
	}
}

// decide gives the decision of a group's facts.
func decide(facts archives.Facts) recovery.Decision {
	var inventories []recovery.Inventory
	for _, log := range facts.Logs {
		inventories = append(inventories, log.Inventory)
	}
	return recovery.Decide(inventories, recovery.Promise{Strategy: recovery.Conservative})
}

// kept writes for each member the number of the oldest data set that stays, when
// everything older goes and nothing else; "-" when nothing goes, and what goes
// where it is neither.
func kept(facts archives.Facts) string {
	decision := decide(facts)
	var words []string
	for i, log := range facts.Logs {
		words = append(words, log.Member+" "+keptOf(log, decision.Managers[i]))
	}
	return strings.Join(words, ", ")
}

func keptOf(log archives.Log, m recovery.ManagerDecision) string {
	var gone []string
	last, oldest := -1, -1
	for i, v := range m.Verdicts {
		d := log.DataSets[i]
		switch {
		case v.Kind.Goes():
			gone = append(gone, d.DataSet)
			last = number(d.DataSet)
		case oldest < 0 && d.Copy > 0 && m.Inventory.Segments[i].State != recovery.Absent:
			oldest = number(d.DataSet)
		}
	}
	switch {
	case len(gone) == 0:
		return "-"
	case oldest > last:
		return strconv.Itoa(oldest)
	case oldest < 0:
		return "active"
	}
	return "lets go " + strings.Join(gone, " ")
}

// number gives the number of an archive data set.
func number(name string) int {
	n, err := strconv.Atoi(name[strings.LastIndexByte(name, '.')+2:])
	if err != nil {
		panic(err)
	}
	return n
}

// said lists the codes of all findings, once each, sorted.
func said(facts archives.Facts) string {
	var all []finding.Finding
	for _, log := range facts.Logs {
		all = append(all, log.Inventory.Open...)
	}
	all = append(all, decide(facts).Findings...)
	var codes []string
	for _, f := range all {
		codes = append(codes, string(f.Code))
	}
	slices.Sort(codes)
	return strings.Join(slices.Compact(codes), " ")
}

// check compares what stays and what is said.
func check(t *testing.T, g *zos.Group, rules archives.Rules, wantKept, wantSaid string) archives.Facts {
	t.Helper()
	facts := archives.Of(g, rules)
	if got := kept(facts); got != wantKept {
		t.Errorf("kept from %q, want %q", got, wantKept)
	}
	if got := said(facts); got != wantSaid {
		t.Errorf("said %q, want %q", got, wantSaid)
		for _, log := range facts.Logs {
			t.Log(log.Member, log.Inventory.Open)
		}
		t.Log(decide(facts).Findings)
	}
	return facts
}
