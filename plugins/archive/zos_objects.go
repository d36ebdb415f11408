package archive

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// The kinds of objects of a group's report.
const (
	kindArchives = "archives" // the head of the report: the whole group
	kindLog      = "log"      // of one member
)

// means says what a strategy does with what no recovery needs.
var means = map[recovery.Strategy]string{
	recovery.Conservative: "every range of need and one more page set backup than the site keeps are kept; what is older may be deleted",
	recovery.FastStartup:  "every range of need and one more page set backup than the site keeps are kept; what is older may be moved by DFSMShsm, and is not deleted",
	recovery.Aggressive:   "every range of need is kept, and no more page set backups than the site keeps; what is older may be deleted",
}

// tally counts data sets.
type tally struct {
	number int
	bytes  int64
}

func (t *tally) add(bytes int64) { t.number, t.bytes = t.number+1, t.bytes+bytes }

func (t tally) String() string {
	return fmt.Sprintf("%s, %s", recoverypoint.Pieces(t.number, "data set"), recoverypoint.SizeDown(t.bytes))
}

// acted counts what statements are planned for, and unneeded what stays though no
// recovery needs it.
func (v *groupView) acted(log int) (acted, unneeded tally) {
	m := &v.decision.Managers[log]
	for i, verdict := range m.Verdicts {
		s := &m.Inventory.Segments[i]
		switch {
		case verdict.Kind == recovery.Delete || verdict.Kind == recovery.Archive:
			acted.add(s.Bytes)
		case s.State != recovery.Absent && v.facts.Logs[log].DataSets[i].Copy > 0 && !v.facts.Logs[log].DataSets[i].Needed:
			unneeded.add(s.Bytes)
		}
	}
	return acted, unneeded
}

// objects gives the head of the report, and below it the log of each member.
func (v *groupView) objects() []plugins.Object {
	head := plugins.Object{Kind: kindArchives, Name: v.group.Name, Facts: facts{}}
	all := []plugins.Object{head}
	var acted, rest tally
	for i := range v.facts.Logs {
		a, r := v.acted(i)
		acted.number, acted.bytes = acted.number+a.number, acted.bytes+a.bytes
		rest.number, rest.bytes = rest.number+r.number, rest.bytes+r.bytes
		all = append(all, v.logObject(i, a, r))
	}
	head.Verdict, head.Reason = v.outcome(acted), "mqhk runs the statements only if the task opts in (allow); --format script prints them as jobs"
	if i := slices.IndexFunc(v.found, func(f finding.Finding) bool { return f.Severity == finding.Critical }); i >= 0 {
		head.Reason = "nothing goes: " + v.found[i].Text
	}
	f := facts(head.Facts)
	f.add("strategy", cmp.Or(v.request.Promise.Strategy.String(), "none"))
	f.add("means", means[v.request.Promise.Strategy])
	if v.copy > 0 {
		f.add("this_run", fmt.Sprintf("copy %d", v.copy))
	}
	f.add("in_this_run", acted.String())
	f.add("not_needed_and_stays", rest.String())
	all[0] = head
	return all
}

// outcome says in a word what may be done.
func (v *groupView) outcome(acted tally) string {
	switch {
	case acted.number == 0:
		return "nothing goes"
	case v.moves():
		return "may be moved"
	}
	return "may go"
}

// facts collects facts of an object; what is empty is left out.
type facts map[string]string

func (f facts) add(name, value string) {
	if value != "" {
		f[name] = value
	}
}

// logObject tells of the log of one member.
func (v *groupView) logObject(i int, acted, rest tally) plugins.Object {
	log := &v.facts.Logs[i]
	f := facts{}
	o := plugins.Object{Kind: kindLog, Name: log.Member, Facts: f, Verdict: v.outcome(acted)}
	f.add("in_this_run", acted.String())
	f.add("not_needed_and_stays", rest.String())
	s := v.supplies[i]
	if s.Capacity.Known {
		f.add("room", strconv.FormatInt(s.Capacity.Value, 10))
	}
	if s.RateKnown {
		f.add("archives_a_day", perDay(s.PerHour))
	}
	f.add("lasts", s.lastsText())
	if s.aged {
		f.add("oldest_backup", s.oldest+", "+recoverypoint.Age(s.age)+" ago")
	}
	width := bsds.Six
	if m, ok := v.group.Member(log.Member); ok {
		f.add("restart", m.Usage.Restart.String())
		if m.Usage.HasOffline {
			f.add("restart_offline", m.Usage.RestartOffline.String())
		}
		if m.BSDS != nil {
			width = inventoryFacts(f, m.BSDS)
		}
	}
	if len(v.terms[i]) > 0 {
		oldest := v.terms[i][0].need
		f.add("needed_from", place(oldest.From, width))
		f.add("needed_by", wordOf(oldest))
	} else {
		o.Reason = "from where on it is needed is not known"
	}
	return o
}

// inventoryFacts tells what the BSDS has of archives, and gives the width of its
// addresses.
func inventoryFacts(f facts, p *bsds.Print) bsds.Width {
	width := cmp.Or(p.HighestWritten.Width(), bsds.Six)
	for c := 1; c <= bsds.Copies; c++ {
		inventory := p.Inventory(c)
		f.add(fmt.Sprintf("archives_copy_%d", c), strconv.Itoa(inventory.Entries))
		if inventory.Entries == 0 || c > 1 {
			continue
		}
		width = inventory.Newest.Start.Width()
		f.add("oldest_archive", logText(inventory.Oldest))
		f.add("newest_archive", logText(inventory.Newest))
	}
	return width
}

// logText names a log data set with where and when it begins.
func logText(log bsds.Log) string {
	text := log.DataSet + " from " + log.Start.String()
	if !log.StartTime.IsZero() {
		text += " of " + log.StartTime.Format(time.RFC3339)
	}
	return text
}

// place writes a position as the RBA that it is.
func place(p recovery.Position, width bsds.Width) string {
	rba, err := bsds.NewRBA(uint64(p), width)
	if err != nil {
		rba, _ = bsds.NewRBA(uint64(p), bsds.Eight) // which holds every value
	}
	return rba.String()
}
