package runbook

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// member is a [Member] with the values derived from its print.
type member struct {
	Member
	// last is the range of the newest archive log. It is zero if the print is unusable.
	last bsds.Log
	// newest has an entry for each copy and volume of that archive log.
	newest [bsds.Copies][]bsds.Log
	// listed has all archive logs up to the newest, and available those that are not missing.
	listed, available bsds.Report
	archivedBSDS      bsds.Log
	from              bsds.RBA   // oldest RBA known to be needed
	gapEnds           []bsds.RBA // of the gaps already reported
	timeline          Timeline
}

var (
	// archiveName matches a prefix, the date and time that TSTAMP adds, the letter A for a
	// log or B for a BSDS, and the sequence number.
	archiveName = lazyregexp.New(`^(.+?)(\.[A-Z][0-9]{5,7}\.T[0-9]{7})?\.([AB])([0-9]{7})$`)
	bsdsName    = lazyregexp.New(`^(.+\.BSDS0?)[12]$`)
)

const fixReprint = "print the most recent archived BSDS again with CSQJU004, and do not edit the output"

// readPrint finds the newest archive log of m and the data sets that the jobs define.
func (b *builder) readPrint(m *member) {
	if len(m.Print.Active[0]) == 0 {
		b.refusePrint(m, 0, fixReprint, "there is no print that lists its active logs")
		return
	}
	if m.Print.CutOffLine > 0 {
		b.refusePrint(m, m.Print.CutOffLine, fixReprint, "the print is cut off: it ends before the tables of log copy 2")
		return
	}
	for _, log := range slices.Concat(m.Print.Active[:]...) {
		b.checkDataSet(m.Name, "active log", log.DataSet)
	}
	b.findBSDSNames(m)
	b.compareCopies(m, m.Print.Active)
	b.compareCopies(m, m.Print.Archive)
	last, ok := b.findNewest(m)
	if !ok {
		return
	}
	if last.Start.Value()%pageSize != 0 || last.End.Value()%pageSize != pageSize-1 {
		b.refusePrint(m, last.Line, fixReprint, "the range %s to %s does not start with 000 and end with FFF, as CSQJU003 requires", last.Start, last.End)
		return
	}
	for c, logs := range m.Print.Archive {
		m.listed.Archive[c] = append(slices.DeleteFunc(slices.Clone(logs), func(l bsds.Log) bool { return !l.Start.Before(last.Start) }), m.newest[c]...)
		m.available.Archive[c] = slices.DeleteFunc(slices.Clone(m.listed.Archive[c]), m.isMissing)
	}
	for _, log := range slices.Concat(m.newest[:]...) {
		b.checkDataSet(m.Name, "archive log", log.DataSet)
		b.checkName(m.Name, "volume of "+log.DataSet, log.Volume, volumeRule)
		b.checkName(m.Name, "unit of "+log.DataSet, log.Unit, unitRule)
		if b.Group != "" && !(isLRSN(log.StartLRSN) && isLRSN(log.EndLRSN)) {
			b.refusePrint(m, log.Line, "print a BSDS that the queue manager archived as a member of the group", "the newest log has no start or end LRSN")
			return
		}
	}
	m.last = last
	m.from = last.Start
	b.findArchivedBSDS(m)
}

func isLRSN(l bsds.LRSN) bool { return l.Known() && !l.Zero() && !l.IsOpenEnd() }

func (m *member) isMissing(log bsds.Log) bool { return slices.Contains(m.Missing, log.DataSet) }

// joinVolumes returns one entry for each data set, oldest first.
func joinVolumes(logs []bsds.Log) []bsds.Log {
	var joined []bsds.Log
	for _, log := range slices.SortedStableFunc(slices.Values(logs), byStart) {
		if n := len(joined) - 1; n >= 0 && joined[n].DataSet == log.DataSet {
			joined[n].End = log.End
			joined[n].EndLRSN = log.EndLRSN
			joined[n].EndTime = log.EndTime
		} else {
			joined = append(joined, log)
		}
	}
	return joined
}

func byStart(a, b bsds.Log) int { return cmp.Compare(a.Start.Value(), b.Start.Value()) }

// compareCopies compares whole data sets, because the two copies of an archive log can
// change volumes at different RBAs (IBM topic "Planning your log archive storage"). The
// current active logs are skipped: they end at their capacity, which can differ.
func (b *builder) compareCopies(m *member, copies [bsds.Copies][]bsds.Log) {
	first := map[bsds.RBA]bsds.Log{}
	for _, log := range joinVolumes(copies[0]) {
		first[log.Start] = log
	}
	for _, two := range joinVolumes(copies[1]) {
		one, ok := first[two.Start]
		current := two.Status == bsds.NotReusable && !m.Print.IsClosed(2, two) && !m.Print.IsClosed(1, one)
		if ok && !current && one.End.Value() != 0 && two.End.Value() != 0 && (one.End != two.End || one.EndLRSN != two.EndLRSN) {
			b.refusePrint(m, two.Line, fixReprint, "copy 1 and copy 2 disagree: %s ends at %s, but %s ends at %s", one.DataSet, endOf(one), two.DataSet, endOf(two))
		}
	}
}

func endOf(log bsds.Log) string {
	return strings.TrimSuffix(fmt.Sprintf("RBA %s, LRSN %s", log.End, log.EndLRSN), ", LRSN ")
}

// findNewest sets m.newest and returns the range of that archive log.
func (b *builder) findNewest(m *member) (last bsds.Log, ok bool) {
	archives := slices.Concat(joinVolumes(m.Print.Archive[0]), joinVolumes(m.Print.Archive[1]))
	if len(archives) > 0 {
		last = slices.MaxFunc(archives, byStart)
	}
	// Logs are offloaded in order, so an archived BSDS belongs to the oldest waiting log.
	waiting := slices.DeleteFunc(joinVolumes(m.Print.Active[0]), func(l bsds.Log) bool {
		return m.Live || l.Status == bsds.Reusable || !m.Print.IsClosed(1, l) || l.Start.Before(last.End)
	})
	named := slices.IndexFunc(archives, func(l bsds.Log) bool { return len(m.NewestArchive) > 0 && l.DataSet == m.NewestArchive[0].DataSet })
	switch {
	case named >= 0:
		last = archives[named]
	case len(waiting) > 0:
		return waiting[0], b.nameNewest(m, waiting[0])
	case len(m.NewestArchive) > 0:
		b.refusePrint(m, last.Line, "print the BSDS that was archived with it", "the print does not show the log that was archived as %s", m.NewestArchive[0].DataSet)
		return last, false
	case len(archives) == 0:
		b.refusePrint(m, 0, "issue ARCHIVE LOG at the primary site and ship the archive log and BSDS; archiving needs OFFLOAD=YES", "there is no archive log")
		return last, false
	}
	for c, logs := range m.Print.Archive {
		m.newest[c] = slices.DeleteFunc(slices.Clone(logs), func(l bsds.Log) bool { return l.Start.Before(last.Start) || last.End.Before(l.Start) })
		slices.SortFunc(m.newest[c], byStart)
	}
	return last, true
}

// nameNewest sets m.newest for the print of an archived BSDS, which shows the newest
// archive log only as an active log.
func (b *builder) nameNewest(m *member, active bsds.Log) bool {
	for c, logs := range m.Print.Archive {
		var previous bsds.Log
		if len(logs) > 0 {
			previous = slices.MaxFunc(logs, byStart)
		}
		var given Archive
		if c < len(m.NewestArchive) {
			given = m.NewestArchive[c]
		}
		log := active
		log.DataSet = given.DataSet
		log.Volume = given.Volume
		log.Unit = cmp.Or(given.Unit, previous.Unit)
		log.Catalogued = previous.Catalogued
		if len(logs) == 0 || log.Catalogued == bsds.Yes {
			log.Catalogued = bsds.Yes
			log.Volume = cmp.Or(log.Volume, previous.Volume) // required, but the catalog takes precedence
		}
		next := nextNumber(previous, active)
		if log.DataSet == "" {
			log.DataSet = m.deriveName(c, previous, next)
		}
		name := archiveName.FindStringSubmatch(log.DataSet)
		switch {
		case name != nil && next != "" && name[4] != next:
			b.refusePrint(m, active.Line, "print the BSDS that was archived with it",
				"the newest log in the print has the archive number %s, so it is not %s", next, log.DataSet)
			return false
		case log.DataSet != "" && log.Volume != "" && log.Unit != "":
			m.newest[c] = []bsds.Log{log}
		case c == 0:
			needed := "volume and unit"
			if log.DataSet == "" {
				needed = "data set name"
			}
			b.refusePrint(m, active.Line, "specify it as message CSQJ003I, the catalog or the tape library shows it",
				"the %s of the newest archive log (RBA %s to %s) cannot be derived from the print", needed, active.Start, active.End).Field = "NewestArchive"
			return false
		case len(logs) > 0 || log.DataSet != "":
			b.unchecked("%s: copy 2 of the newest archive log is not registered, because its name or volume is unknown.", m.Name)
		}
		if log.Catalogued != bsds.Yes && m.newest[c] != nil {
			b.unchecked("%s: %s is assumed to be on one volume. Otherwise write one NEWLOG statement for each volume.", m.Name, log.DataSet)
		}
	}
	return true
}

// nextNumber returns the sequence number of the archive log of active, or "" if active
// does not directly follow previous.
func nextNumber(previous, active bsds.Log) string {
	name := archiveName.FindStringSubmatch(previous.DataSet)
	if name == nil || previous.End.Value()+1 != active.Start.Value() {
		return ""
	}
	number, _ := strconv.Atoi(name[4]) // seven digits
	return fmt.Sprintf("%07d", number+1)
}

// deriveName returns the name of the archive log after previous, or "" if it is not certain.
func (m *member) deriveName(c int, previous bsds.Log, number string) string {
	before := archiveName.FindStringSubmatch(previous.DataSet)
	printed := archiveName.FindStringSubmatch(m.Print.DataSet)
	switch {
	case len(printed) > 0 && printed[3] == "B" && (len(before) == 0 && c == 0 || len(before) > 0 && before[1] == printed[1]):
		return printed[1] + printed[2] + ".A" + printed[4]
	case number != "" && before[2] == "":
		return before[1] + ".A" + number
	}
	return ""
}

// findArchivedBSDS finds the BSDS copy that was written with the newest archive log. On
// tape it is the first file of the first volume (IBM topic "Archive log data sets and BSDS
// copies").
func (b *builder) findArchivedBSDS(m *member) {
	copies := m.newest
	if len(m.NewestArchive) > 0 && len(copies[1]) > 0 && copies[1][0].DataSet == m.NewestArchive[0].DataSet {
		slices.Reverse(copies[:]) // some sites ship only copy 2
	}
	for _, volumes := range copies {
		if len(volumes) == 0 {
			continue
		}
		log := volumes[0]
		name := archiveName.FindStringSubmatch(log.DataSet)
		if len(name) == 0 || name[3] != "A" {
			b.refuse(m.Name, "specify the name that the queue manager gave it", "the name of archive log %q does not end with A and seven digits", log.DataSet)
			return
		}
		log.DataSet = name[1] + name[2] + ".B" + name[4]
		if !m.isMissing(log) {
			m.archivedBSDS = log
			return
		}
	}
	b.refuse(m.Name, "ship it, or recover to an older archive log",
		"the BSDS that was archived with the newest archive log (RBA %s to %s) is missing", m.last.Start, m.last.End)
}

func (b *builder) findBSDSNames(m *member) {
	if len(m.BSDS) == 0 {
		stem, _, ok := strings.Cut(m.Print.Active[0][0].DataSet, ".LOGCOPY")
		stem += ".BSDS0"
		if name := bsdsName.FindStringSubmatch(m.Print.DataSet); name != nil {
			stem = name[1]
		} else if !ok {
			b.refusePrint(m, 0, "specify the names in the DD statements BSDS1 and BSDS2 of its started task",
				"the names of its BSDSs cannot be derived from the print").Field = "BSDS"
			return
		}
		m.BSDS = []string{stem + "1", stem + "2"}
		b.unchecked("%s: the started task is assumed to use the BSDSs %s and %s.", m.Name, m.BSDS[0], m.BSDS[1])
	}
	if len(m.BSDS) > bsds.Copies {
		b.refuse(m.Name, "specify one or two", "%d BSDSs are named", len(m.BSDS))
	}
	for _, name := range m.BSDS {
		b.checkDataSet(m.Name, "BSDS", name)
	}
}
