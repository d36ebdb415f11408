package nights

import (
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// amount is a count or a size. It is a range if a view has rounded it, or if the files do not give it exactly.
type amount struct{ min, max int64 }

// unlimited is the maximum of an amount that has none. Many of them can be added.
const unlimited = math.MaxInt64 >> 16

func exactly[T int | int64](n T) amount { return amount{int64(n), int64(n)} }

func (a amount) plus(b amount) amount { return amount{a.min + b.min, a.max + b.max} }

func (a amount) String() string {
	if a.min == a.max {
		return fmt.Sprint(a.min)
	}
	return fmt.Sprint(a.min, " to ", a.max)
}

// changes is what has happened to the files.
type changes struct {
	deleted, archived, removedByMQ amount // segments; a migrated one counts as archived
	bytesFreed                     amount // by the deleted segments
	files, fileBytes               amount // the deleted diagnostic files
	pruned                         amount // copies
}

func (c changes) plus(other changes) changes {
	return changes{
		deleted: c.deleted.plus(other.deleted), archived: c.archived.plus(other.archived), removedByMQ: c.removedByMQ.plus(other.removedByMQ),
		bytesFreed: c.bytesFreed.plus(other.bytesFreed), files: c.files.plus(other.files), fileBytes: c.fileBytes.plus(other.fileBytes),
		pruned: c.pruned.plus(other.pruned),
	}
}

func (c changes) allBytesFreed() amount { return c.bytesFreed.plus(c.fileBytes) }

// logSize is the log of a target at one moment.
type logSize struct {
	segments, bytes         amount // on the system's disks
	migrated, bytesMigrated amount
}

// bookedRun is a run as the files show it. Only its ID and the names of its tasks come from mqhk.
type bookedRun struct {
	id       string
	changes  map[string]changes // by target
	deleted  set
	archived set
	logs     map[string]bookedLog // by target, if the run has a task for its log
}

// bookedLog is the size of a log after the last task that has managed it.
type bookedLog struct {
	logSize
	task string
}

func (r bookedRun) total() (total changes) {
	for _, c := range r.changes {
		total = total.plus(c)
	}
	return total
}

// books are the test's own account of a site.
type books struct {
	runs     []bookedRun
	logs     map[string]bookedLog     // the newest, by target
	resolved map[taskKey]resolvedList // by the last run of each task
	faults   []string
	checked  *tally
}

func newBooks(checked *tally) books {
	return books{logs: map[string]bookedLog{}, resolved: map[taskKey]resolvedList{}, checked: checked}
}

// total adds up the changes of all runs to a target, or to all targets if target is "".
func (b *books) total(target string) (total changes) {
	for _, run := range b.runs {
		if target == "" {
			total = total.plus(run.total())
		} else {
			total = total.plus(run.changes[target])
		}
	}
	return total
}

// book enters a run in the books.
func (s *site) book(r report, before, after files) bookedRun {
	run := bookedRun{id: r.Run.ID, changes: map[string]changes{}, deleted: set{}, archived: set{}, logs: map[string]bookedLog{}}
	add := func(target string, c changes) { run.changes[target] = run.changes[target].plus(c) }
	one := exactly(1)
	for _, name := range s.goneSegments(before, after) {
		if !s.isDeletedByMQHK() {
			add(targetOf(name), changes{removedByMQ: one})
			continue
		}
		run.deleted[name] = true
		add(targetOf(name), changes{deleted: one, bytesFreed: s.finalSize(name, before, after)})
	}
	for _, name := range slices.Concat(after.copies.without(before.copies), after.migrated.without(before.migrated)) {
		run.archived[name] = true
		add(targetOf(name), changes{archived: one})
	}
	for _, name := range before.copies.without(after.copies) {
		add(targetOf(name), changes{pruned: one})
	}
	for _, name := range before.diagnostics.without(after.diagnostics) { // the first target looks after the system's files
		add(s.targets[0], changes{files: one, fileBytes: exactly(before.sizes[name])})
	}
	byTime := func(a, b task) int { return strings.Compare(a.lastSeen(), b.lastSeen()) } // a task may wait for disk space
	for _, t := range slices.SortedStableFunc(slices.Values(r.Targets), byTime) {
		if t.managesLog() && t.Observed != "" { // after a rejected plan, the views keep the last size
			run.logs[t.Name] = bookedLog{s.logSize(t.Name, after), t.fullName()}
		}
	}
	maps.Copy(s.books.logs, run.logs)
	s.books.runs = append(s.books.runs, run)
	s.checkResolved(r)
	return run
}

// lastSeen returns the time at which a task last looked at its target.
func (t task) lastSeen() string {
	if t.ReadBack != nil {
		return t.ReadBack.Observed
	}
	return t.Observed
}

func targetOf(segment string) string {
	if target, _, ok := strings.Cut(segment, "/"); ok {
		return target
	}
	return "QM1" // a data set
}

var numberedSegment = regexp.MustCompile(`^(\w+/\D+)(\d+)(.*)$`)

// goneSegments returns the segments that have left the system. Segments are numbered without gaps,
// so that includes those that were created after the first listing.
func (s *site) goneSegments(before, after files) []string {
	if s.kind == "zos" { // only time makes an archive log unneeded
		all := maps.Clone(before.segments)
		maps.Copy(all, before.migrated)
		return slices.DeleteFunc(all.without(after.segments), func(name string) bool { return after.migrated[name] })
	}
	all := maps.Clone(before.segments)
	for _, target := range s.targets {
		newest := after.newestSegment(target)
		for name := before.newestSegment(target); name < newest; name = nextSegment(name) {
			all[name] = true
		}
	}
	return all.without(after.segments)
}

func (f files) newestSegment(target string) (newest string) {
	for name := range f.segments {
		if targetOf(name) == target {
			newest = max(newest, name)
		}
	}
	return newest
}

func nextSegment(name string) string {
	m := numberedSegment.FindStringSubmatch(name)
	number, _ := strconv.Atoi(m[2]) // it has only digits
	return fmt.Sprintf("%s%0*d%s", m[1], len(m[2]), number+1, m[3])
}

// finalSize returns the space that a segment took when it was deleted.
func (s *site) finalSize(name string, before, after files) amount {
	switch s.kind {
	case "zos":
		if before.migrated[name] {
			return amount{}
		}
		return s.archiveLogSize(name, before)
	case "ibmi":
		info, err := os.Stat(s.linkTo(name))
		if err != nil { // no listing has seen it
			return amount{1, unlimited}
		}
		return exactly(info.Size())
	}
	return exactly(after.sizes[after.newestSegment(targetOf(name))]) // all extents have one size
}

const (
	receiverAllocation = 64 << 10
	activeLogBytes     = 64 << 10
	// dataSetOverhead is what the file of a simulated archive log has besides the log.
	dataSetOverhead = 8 << 10
	members         = 3
)

var bsdsCopy = regexp.MustCompile(`\.B\d{7}$`)

// archiveLogSize returns the size of a data set as far as z/OS tells it. That size comes from the
// BSDS, so there is none for a copy of the BSDS, or for a log that the BSDS no longer lists.
func (s *site) archiveLogSize(name string, f files) amount {
	size := exactly(f.sizes[name] - dataSetOverhead)
	switch {
	case bsdsCopy.MatchString(name):
		return amount{}
	case s.hasSmallBSDS:
		size.min = 0
	}
	return size
}

func (s *site) logSize(target string, f files) (size logSize) {
	one := exactly(1)
	for name := range f.segments {
		switch {
		case targetOf(name) != target, bsdsCopy.MatchString(name):
		case s.kind == "zos":
			size.segments = size.segments.plus(one)
			size.bytes = size.bytes.plus(s.archiveLogSize(name, f))
		default:
			size.segments = size.segments.plus(one)
			size.bytes = size.bytes.plus(exactly(f.sizes[name]))
		}
	}
	for name := range f.migrated {
		if !bsdsCopy.MatchString(name) {
			size.migrated = size.migrated.plus(one)
			size.bytesMigrated = size.bytesMigrated.plus(s.archiveLogSize(name, f))
		}
	}
	if s.kind == "ibmi" && s.hasAgent { // while the estate is open, the file may lack space that the attached receiver has allocated
		size.bytes = size.bytes.plus(amount{0, receiverAllocation})
	}
	if s.kind == "zos" { // the file of each member's current log does not show how full it is
		size.segments = size.segments.plus(exactly(members))
		size.bytes = size.bytes.plus(amount{0, members * activeLogBytes})
	}
	return size
}

// expect compares a figure that a view shows with the books. where says which run or target it is about.
func (s *site) expect(view, figure, where string, shown, booked amount) {
	s.books.checked.add(view, figure, booked.min > 0)
	if shown.max < booked.min || shown.min > booked.max {
		s.fault("%s, %s: %s is %v, but the files say %v", view, where, figure, shown, booked)
	}
}

func (s *site) fault(format string, args ...any) {
	s.books.faults = append(s.books.faults, fmt.Sprintf(format, args...))
}

func (s *site) stopIfWrong(night int) {
	s.t.Helper()
	if len(s.books.faults) > 0 {
		s.t.Fatalf("night %d:\n%s", night, strings.Join(s.books.faults, "\n"))
	}
}

// tally counts, for each figure of each view, the comparisons in which the files had more than zero.
type tally struct {
	mu     sync.Mutex
	counts map[string]map[string]int
}

// newTally returns a tally that fails the test unless each of the views was read, and each figure that
// was compared has been more than zero. A parser that finds nothing therefore cannot pass.
func newTally(t *testing.T, views ...string) *tally {
	c := &tally{counts: map[string]map[string]int{}}
	t.Cleanup(func() {
		mustBeComplete := *sitesFlag == "" && !t.Failed()
		for _, view := range views {
			if c.counts[view] == nil && mustBeComplete {
				t.Errorf("the sample has never checked the view %q", view)
			}
		}
		for _, view := range slices.Sorted(maps.Keys(c.counts)) {
			for _, figure := range slices.Sorted(maps.Keys(c.counts[view])) {
				count := c.counts[view][figure]
				t.Logf("%5d %s: %s", count, view, figure)
				if count == 0 && mustBeComplete {
					t.Errorf("%s: the sample has nothing to check for %q", view, figure)
				}
			}
		}
	})
	return c
}

func (c *tally) add(view, figure string, hadSomething bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts[view] == nil {
		c.counts[view] = map[string]int{}
	}
	count := c.counts[view][figure]
	if hadSomething {
		count++
	}
	c.counts[view][figure] = count
}
