package zossim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// restartRecord is a conditional restart control record, which CSQJU003 creates. Without
// an EndRBA or EndLRSN, the whole log is kept.
type restartRecord struct {
	EndRBA    uint64 // the first RBA that is discarded
	EndLRSN   uint64 // the last LRSN that is kept
	Active    bool   // the record applies to the next restart
	Completed bool   // a restart has used the record
}

// lastRestart returns the newest restart control record, or an empty one.
func (b *bsdsContent) lastRestart() *restartRecord {
	if len(b.Restarts) == 0 {
		return &restartRecord{}
	}
	return &b.Restarts[len(b.Restarts)-1]
}

// start runs START QMGR. If the BSDS has an active restart control record, start only
// prompts the operator, unless the operator has confirmed the truncation.
func (m *member) start(confirmed bool) error {
	m.log.loadBSDS()
	err := m.checkPeers()
	switch {
	case err != nil:
	case !m.log.bsds.lastRestart().Active || m.log.bsdsErr != nil:
		err = m.restart(nil)
	default:
		err = m.restartConditionally(confirmed)
	}
	if rejected, ok := errors.AsType[*mqscsim.Error](err); ok {
		m.issue(rejected.ID, "%s", rejected.Text)
	} else if !errors.Is(err, errRestart) {
		return err
	}
	m.log.loadBSDS() // forgets a truncation that was not saved
	return startFailure(reasonLogUnusable)
}

// checkPeers verifies that all members truncate their logs at the same LRSN. Otherwise a
// structure could be recovered with the get of a message but without its put.
func (m *member) checkPeers() error {
	var want uint64
	if own := m.log.bsds.lastRestart(); own.Active {
		want = own.EndLRSN
	}
	describe := func(lrsn uint64) string {
		if lrsn == 0 {
			return "NONE"
		}
		return fmt.Sprintf("%012X", lrsn)
	}
	for _, peer := range m.group.Members {
		var got uint64
		if r := peer.log.bsds.lastRestart(); peer.log.bsdsErr == nil && (r.Active || r.Completed && want != 0) {
			got = r.EndLRSN
		}
		if got != want && m.log.bsdsErr == nil {
			return mqscsim.Errorf("CSQJ077E", "LOG OR BSDS READ ERROR FOR QMGR %s: its CRESTART LRSN is %s, but that of %s is %s",
				peer.Name, describe(got), m.Name, describe(want))
		}
	}
	return nil
}

// restartConditionally performs a conditional restart, which discards the end of a
// member's log. The discarded records stay in their data sets, but the BSDS no longer
// leads to them: later data sets are removed from it, and the last one gets a
// [logRange.Cut].
func (m *member) restartConditionally(confirmed bool) error {
	l := m.log
	if err := l.checkDataSets(); err != nil {
		return err
	}
	truncated, end, err := l.truncated()
	if err != nil {
		return err
	}
	next := truncated.bsds.nextReusable()
	switch {
	case next < 0:
		return mqscsim.Errorf("CSQJ111A", "OUT OF SPACE IN ACTIVE LOG DATA SETS")
	case !confirmed:
		m.AwaitsReply = true
		text := fmt.Sprintf("RESTART CONTROL INDICATES TRUNCATION AT RBA %016X. REPLY Y TO CONTINUE, N TO CANCEL", end)
		m.writeSyslog("CSQJ245D", text)
		m.group.print("*%02d CSQJ245D %s %s", m.number(), m.prefix(), text)
		return nil
	}
	for _, peer := range m.group.Members { // the clock of this site may be behind
		m.group.LRSN = max(m.group.LRSN, peer.log.bsds.LRSN)
	}
	l.bsds = truncated.bsds
	// Nothing is written before the log has been replayed, so a failed restart can be
	// repeated, also with another restart control record.
	return m.restart(func() error {
		record := l.bsds.lastRestart()
		record.Active = false
		record.Completed = true
		m.EndRBA = end
		m.DurableRBA = end
		return l.startActiveLog(next)
	})
}

// checkDataSets verifies that both copies of the BSDS agree, and that the active logs
// that they list exist and have the listed content.
func (l *memberLog) checkDataSets() error {
	if _, err := l.group.openInventory([]string{l.bsdsName(1), l.bsdsName(2)}); err != nil {
		return err
	}
	if err := l.bsds.checkActiveLogs(); err != nil {
		return err
	}
	for _, a := range l.bsds.Active {
		for _, name := range a.Names {
			if _, err := locate(l.group.disk, name); err != nil {
				return mqscsim.Errorf("CSQJ103E", "LOG ALLOCATION ERROR DSNAME=%s, ERROR STATUS=17080002", name)
			}
		}
	}
	if a := l.current(); a.open() && !l.recoverTail() {
		return mqscsim.Errorf("CSQJ102E", "LOG RBA CONTENT OF LOG DATA SET DSNAME=%s, STARTRBA=%016X, DOES NOT AGREE WITH BSDS INFORMATION", a.Names[0], a.Start)
	}
	return nil
}

// checkActiveLogs verifies that the BSDS lists a ring of active logs with two copies each.
func (b *bsdsContent) checkActiveLogs() error {
	if len(b.Active) < 2 || slices.ContainsFunc(b.Active, func(a activeLog) bool { return slices.Contains(a.Names[:], "") }) {
		return mqscsim.Errorf("CSQJ112E", "INSUFFICIENT ACTIVE LOG DATA SETS DEFINED IN BSDS")
	}
	return nil
}

// nextReusable returns the index of the first reusable active log after the newest one,
// or -1.
func (b *bsdsContent) nextReusable() int {
	newest := -1
	for i, a := range b.Active {
		if a.used() && (newest < 0 || a.Start > b.Active[newest].Start) {
			newest = i
		}
	}
	for i := range b.Active {
		if next := (newest + 1 + i) % len(b.Active); b.Active[next].reusable() {
			return next
		}
	}
	return -1
}

// forRecovery reads the BSDS and returns the log as a peer must read it: truncated, if its
// member has yet to perform a conditional restart.
func (l *memberLog) forRecovery() (*memberLog, error) {
	l.loadBSDS()
	if l.bsdsErr != nil || !l.bsds.lastRestart().Active {
		return l, l.bsdsErr
	}
	truncated, _, err := l.truncated()
	return truncated, err
}

// truncated returns a copy of the log's BSDS with the active restart control record
// applied, and the RBA at which logging continues. It writes nothing.
func (l *memberLog) truncated() (_ *memberLog, end uint64, _ error) {
	cut, err := l.findCut()
	if err != nil {
		return nil, 0, err
	}
	end = (cut + pageSize - 1) / pageSize * pageSize
	shorten := func(r *logRange) {
		if r.End == 0 || r.End > cut {
			r.End = end
			if r.Cut == 0 || r.Cut > cut {
				r.Cut = cut
			}
			r.EndLRSN = cmp.Or(l.bsds.lastRestart().EndLRSN, r.EndLRSN, l.group.LRSN)
		}
	}
	b := l.bsds
	b.Restarts = slices.Clone(b.Restarts)
	b.Active = slices.Clone(b.Active)
	b.Checkpoints = slices.DeleteFunc(slices.Clone(b.Checkpoints), func(c checkpoint) bool { return c.End >= cut })
	b.Archives = slices.DeleteFunc(slices.Clone(b.Archives), func(a archiveLog) bool { return a.Start >= cut })
	for i := range b.Archives {
		shorten(&b.Archives[i].logRange)
	}
	for i := range b.Active {
		if a := &b.Active[i]; a.used() && a.Start < cut {
			shorten(&a.logRange)
		} else {
			*a = activeLog{Names: a.Names}
		}
	}
	return &memberLog{member: l.member, bsds: b}, end, nil
}

// findCut returns the first RBA that the active restart control record discards.
func (l *memberLog) findCut() (uint64, error) {
	control := l.bsds.lastRestart()
	ranges := l.ranges()
	i := len(ranges) - 1
	switch {
	case control.EndLRSN != 0:
		i = slices.IndexFunc(ranges, func(r locatedRange) bool { return r.End == 0 || control.EndLRSN <= r.EndLRSN })
		// The LRSN may lie between two data sets, but not in one that is not listed.
		if i < 0 || control.EndLRSN < ranges[i].StartLRSN && (i == 0 || ranges[i-1].End != ranges[i].Start) {
			return 0, mqscsim.Errorf("CSQJ113E", "LRSN %012X NOT IN ANY ACTIVE OR ARCHIVE LOG DATA SET", control.EndLRSN)
		}
	case control.EndRBA != 0:
		i = slices.IndexFunc(ranges, func(r locatedRange) bool {
			return r.Start < control.EndRBA && control.EndRBA < cmp.Or(r.End, l.EndRBA)+pageSize
		})
	}
	if i < 0 {
		return 0, notInLog(max(control.EndRBA, 1) - 1)
	}
	cut := cmp.Or(ranges[i].End, l.EndRBA)
	if control.EndRBA != 0 {
		cut = min(cut, control.EndRBA)
	}
	err := mergeLogs([]*logReader{{log: l, ranges: ranges[i : i+1], rba: ranges[i].Start}}, func(_ *member, rec *record) {
		if control.EndLRSN != 0 && rec.lrsn > control.EndLRSN {
			cut = min(cut, rec.rba)
		}
	})
	if err != nil {
		return 0, mqscsim.Errorf("CSQJ077E", "LOG OR BSDS READ ERROR FOR QMGR %s, REASON CODE=00D10901: %v", l.Name, err)
	}
	return cut, nil
}

func notInLog(rba uint64) *mqscsim.Error {
	return mqscsim.Errorf("CSQJ113E", "RBA %016X NOT IN ANY ACTIVE OR ARCHIVE LOG DATA SET", rba)
}

// report returns the record as CSQJU004 prints it.
func (r restartRecord) report() bsds.Restart {
	printed := bsds.Restart{Active: bsds.No}
	if r.Active {
		printed.Active = bsds.Yes
	}
	if r.EndRBA != 0 {
		printed.EndRBA = rbaOf(r.EndRBA)
	}
	if r.EndLRSN != 0 {
		printed.EndLRSN = lrsnOf(r.EndLRSN)
	}
	return printed
}

// ReplyID returns the identifier nn for "R nn,Y" if the named member waits for a reply to
// CSQJ245D, or else "".
func (g *Group) ReplyID(name string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if m := g.member(name); m != nil && m.AwaitsReply {
		return fmt.Sprintf("%02d", m.number())
	}
	return ""
}

var replyOperands = lazyregexp.New(`^(\d{1,4}),'?([^']*)'?$`)

// reply runs the z/OS command REPLY. The identifier of a prompt is the member's number.
func (g *Group) reply(operands string) error {
	match := replyOperands.FindStringSubmatch(operands)
	if match == nil {
		return g.rejectCommand("IEE535I REPLY    INVALID PARAMETER: use R nn,Y or R nn,N")
	}
	id, _ := strconv.Atoi(match[1])
	i := slices.IndexFunc(g.Members, func(m *member) bool { return m.AwaitsReply && m.number() == id })
	if i < 0 {
		return g.rejectCommand("IEE707I %02d NOT OUTSTANDING", id)
	}
	m := g.Members[i]
	answer := match[2]
	g.print("IEE600I REPLY TO %02d IS;%s", id, answer)
	m.AwaitsReply = false
	if answer == "N" {
		m.issue("CSQY002I", "QUEUE MANAGER STOPPING")
		return nil
	}
	err := m.start(answer == "Y") // any other answer repeats the prompt
	if rejected := new(mqscsim.Error); errors.As(err, &rejected) {
		m.issue(rejected.ID, "%s", rejected.Text)
		return ErrCommandFailed
	}
	return err
}
