package zossim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// Return codes of CSQ5PQSG.
const (
	qsgWarning      = 4
	qsgError        = 8
	qsgInconsistent = 12
)

var errNoXCFEntry = errors.New("the XCF group has no entry for it; run CSQ5PQSG ADD QMGR")

// qsgUtility is one run of CSQ5PQSG.
type qsgUtility struct {
	*Group
	qsg, qmgr string // from the EXEC PARM; qmgr is empty for a function on the group
	lines     []string
	code      int
}

var qsgFunctions = map[string]func(*qsgUtility) error{
	"ADD QSG":     (*qsgUtility).addGroup,
	"ADD QMGR":    (*qsgUtility).addMember,
	"REMOVE QSG":  (*qsgUtility).removeGroup,
	"REMOVE QMGR": (*qsgUtility).removeMember,
	"VERIFY QSG":  (*qsgUtility).verify,
}

// RunCSQ5PQSG runs the queue sharing group utility with an EXEC PARM such as
// "ADD QMGR,QM03,QSG1,DSGP,DB2P", and returns its SYSPRINT output and return code. The
// Db2 subsystem must be [DB2Subsystem]; the data-sharing group may have any name. err is
// only for a failure of the simulator.
//
// The utility maintains the two records of a member: its row in Db2, and its entry in the
// group that the z/OS cross-system coupling facility (XCF) keeps for the queue-sharing
// group.
func (g *Group) RunCSQ5PQSG(parm string) (lines []string, returnCode int, err error) {
	u := &qsgUtility{Group: g}
	err = g.update(func() error {
		u.print("CSQU000I CSQ5PQSG IBM MQ for z/OS V9.4.0")
		u.print("CSQU500I CSQ5PQSG Queue-sharing Group Utility - %s", g.now().Format(time.DateTime))
		return u.run(strings.Split(strings.TrimSpace(parm), ","))
	})
	u.print("CSQU148I CSQ5PQSG Utility completed, return code=%d", u.code)
	return u.lines, u.code, err
}

func (u *qsgUtility) print(format string, args ...any) {
	u.lines = append(u.lines, fmt.Sprintf(format, args...))
}

// refuse prints an error message and sets the return code. It returns nil, because the
// simulator itself has not failed.
func (u *qsgUtility) refuse(format string, args ...any) error {
	u.print(format, args...)
	u.code = qsgError
	return nil
}

func (u *qsgUtility) run(parm []string) error {
	name := parm[0]
	args := parm[1:]
	if strings.HasSuffix(name, " QMGR") && len(args) > 0 {
		u.qmgr = args[0]
		args = args[1:]
	}
	switch {
	case qsgFunctions[name] == nil:
		return u.refuse("CSQU506E Invalid EXEC PARM function parameter")
	case len(args) != 3:
		return u.refuse("CSQU507E Wrong number of EXEC PARM parameters for function")
	case !subsystemName.MatchString(parm[1]):
		return u.refuse("CSQU508E Invalid EXEC PARM parameter 2")
	}
	u.qsg = args[0]
	u.print("CSQU501I %s function requested", name)
	if u.qmgr != "" {
		u.print("CSQU502I Queue manager=%s", u.qmgr)
	}
	u.print("CSQU503I QSG=%s, DB2 DSG=%s, DB2 SSID=%s", u.qsg, args[1], args[2])
	u.printXCFGroup()
	if args[2] != DB2Subsystem || !u.db2Running() {
		return u.refuse("CSQU527E No eligible DB2 currently active")
	}
	u.print("CSQU526I Connected to DB2 %s", DB2Subsystem)
	defer u.print("CSQU528I Disconnected from DB2 %s", DB2Subsystem)
	return qsgFunctions[name](u)
}

func (u *qsgUtility) groupExists() bool { return u.qsg == u.Spec.Name && !u.GroupRemoved }

func (u *qsgUtility) printXCFGroup() {
	members := slices.DeleteFunc(slices.Clone(u.Members), func(m *member) bool { return m.NoXCFEntry })
	if len(members) == 0 || !u.groupExists() || !u.Spec.IsGroup() {
		return
	}
	u.print("CSQU517I XCF group CSQG%s already defined", u.qsg)
	u.print("CSQU520I Summary information for XCF group CSQG%s", u.qsg)
	for _, m := range members {
		state := string(m.Status)
		if m.Status == zos.MemberInactive {
			state = "QUIESCED" // XCF's term for a member that ended normally
		}
		u.print("CSQU522I Member=%s, state=%s, system=SYSA", m.Name, state)
	}
}

func (u *qsgUtility) addGroup() error {
	switch {
	case u.groupExists():
		return u.refuse("CSQU536E Unable to add QSG %s entry, entry already exists in DB2 table CSQ.ADMIN_B_QSG", u.qsg)
	case u.qsg != u.Spec.Name:
		return u.refuse("CSQU508E Invalid EXEC PARM parameter 2: this simulated system can hold only the group %s", u.Spec.Name)
	}
	u.GroupRemoved = false
	u.print("CSQU537I CSQ5PQSG QSG %s entry successfully added to DB2 table CSQ.ADMIN_B_QSG", u.qsg)
	return nil
}

func (u *qsgUtility) removeGroup() error {
	switch {
	case !u.groupExists():
		return u.refuse("CSQU531E QSG %s entry cannot be removed, not found in DB2 table CSQ.ADMIN_B_QSG", u.qsg)
	case len(u.Members) > 0:
		return u.refuse("CSQU529E QSG %s entry cannot be removed, %d members are still defined", u.qsg, len(u.Members))
	}
	u.GroupRemoved = true
	u.print("CSQU535I QSG %s entry successfully removed from DB2 table CSQ.ADMIN_B_QSG", u.qsg)
	return nil
}

// addMember runs ADD QMGR. If Db2 has the member already, as it has after Db2 was
// restored at an alternative site, only the XCF entry is created.
func (u *qsgUtility) addMember() error {
	m := u.member(u.qmgr)
	switch {
	case !u.groupExists():
		return u.refuse("CSQU547E Unable to add QMGR %s entry, no QSG %s entry exists in DB2 table CSQ.ADMIN_B_QSG", u.qmgr, u.qsg)
	case u.qmgr == u.qsg:
		return u.refuse("CSQU557E The QMGR and QSG names must be different")
	case m == nil && u.nameInUse != nil && u.nameInUse(u.qmgr):
		return u.refuse("CSQU553E QMGR %s exists in DB2 table CSQ.ADMIN_B_QMGR as a member of a different QSG", u.qmgr)
	case m == nil && len(u.Members) == maxMembers:
		return u.refuse("CSQU548E QMGR %s cannot be added to QSG %s, no unassigned QMGR number", u.qmgr, u.qsg)
	}
	if u.Allocations[zos.AdminStructure].Deleted {
		u.print("CSQU566I Unable to get attributes for admin structure, CF not found or not allocated")
	}
	if m != nil {
		m.NoXCFEntry = false
		u.code = qsgWarning
		u.print("CSQU546E Unable to add QMGR %s entry, already exists in DB2 table CSQ.ADMIN_B_QMGR", u.qmgr)
		return nil
	}
	if err := u.createMember(u.qmgr); err != nil {
		return fmt.Errorf("creating the data sets of %s: %w", u.qmgr, err)
	}
	u.print("CSQU550I QMGR %s entry successfully added to DB2 table CSQ.ADMIN_B_QMGR", u.qmgr)
	u.print("CSQU551I QMGR %s entry successfully added to XCF group CSQG%s", u.qmgr, u.qsg)
	u.print("CSQU549I QMGR %s entry successfully added to QSG %s", u.qmgr, u.qsg)
	return nil
}

// createMember adds a member that has not been started yet, with the lowest free member
// number. It also allocates the member's data sets, which on z/OS is a separate job.
func (g *Group) createMember(name string) error {
	m := &member{Name: name, Number: 1, Status: zos.MemberCreated, Queues: map[string]*queue{}, group: g}
	m.log = &memberLog{member: m}
	for slices.ContainsFunc(g.Members, func(other *member) bool { return other.Number == m.Number }) {
		m.Number++
	}
	if err := m.createLog(); err != nil {
		return err
	}
	if err := errors.Join(m.checkpoint(), m.log.close()); err != nil {
		return err
	}
	m.Syslog = nil
	// The backup member stays last; see Spec.QueueManagers.
	g.Members = slices.Insert(g.Members, len(g.Spec.Members), m)
	g.Spec.Members = append(slices.Clone(g.Spec.Members), name)
	var err error
	for _, s := range g.sortedStructures() {
		err = errors.Join(err, s.allocateDataSets())
	}
	return err
}

// removeMember runs REMOVE QMGR, under the conditions of the IBM topic "Removing a queue
// manager from a queue sharing group".
func (u *qsgUtility) removeMember() error {
	m := u.member(u.qmgr)
	switch {
	case m == nil || !u.groupExists():
		return u.refuse("CSQU539E No QMGR %s entry found in QSG %s XCF group CSQG%[2]s", u.qmgr, u.qsg)
	case m.active():
		return u.refuse("CSQU530E QMGR %s entry cannot be removed from QSG %s, status is ACTIVE", u.qmgr, u.qsg)
	case m.Status == zos.MemberFailed || m.UnitsUnknown || len(m.units()) > 0 || slices.ContainsFunc(u.sortedStructures(), m.neededToRecover):
		return u.refuse("CSQU540E Unable to remove QMGR %s - not terminated normally, or needed for recovery", u.qmgr)
	}
	for _, s := range u.sortedStructures() {
		if d := s.dataSet(m.Name); d != nil && d.messages > 0 {
			return u.refuse("CSQU587E QMGR %s entry cannot be removed from QSG %s, SMDS for structure %s is not empty", u.qmgr, u.qsg, s.Name)
		}
	}
	if err := u.deleteMember(m); err != nil {
		return fmt.Errorf("deleting the data sets of %s: %w", u.qmgr, err)
	}
	u.print("CSQU552I QMGR %s entry successfully removed from QSG %s", u.qmgr, u.qsg)
	return nil
}

// neededToRecover reports whether a recovery of s would need the member's log: because
// it holds the last backup, or changes that the backup does not. If that cannot be
// determined, the log counts as needed.
func (m *member) neededToRecover(s *structure) bool {
	switch {
	case !s.Recover:
		return false
	case s.needsRecovery() || s.Backup != nil && s.Backup.Member == m.Name:
		return true
	}
	from := s.recoveryLRSN()
	ranges, err := m.log.rangesFromLRSN(from)
	if err != nil {
		return true
	}
	// A commit record does not name a structure, so it counts unless all of its messages
	// are known to be elsewhere.
	needed := false
	elsewhere := map[uint64]bool{}
	err = mergeLogs([]*logReader{{log: m.log, ranges: ranges, rba: ranges[0].Start}}, func(_ *member, r *record) {
		if r.kind == putRecord && r.structure != s.Name {
			elsewhere[r.lrsn] = true
		} else if r.kind == getRecord && r.structure != s.Name {
			elsewhere[r.message] = true
		}
		if r.lrsn >= from && slices.ContainsFunc(r.changes, func(c change) bool { return !elsewhere[c.Message] }) {
			needed = true
		}
	})
	return needed || err != nil
}

// deleteMember removes a member from the group and deletes its data sets, so that its
// name can be used again.
func (g *Group) deleteMember(m *member) error {
	g.Members = slices.DeleteFunc(g.Members, func(other *member) bool { return other == m })
	g.Spec.Members = slices.DeleteFunc(slices.Clone(g.Spec.Members), func(name string) bool { return name == m.Name })
	g.Spec.Emptied = len(g.Spec.Members) == 0
	if g.Spec.BackupMember == m.Name {
		g.Spec.BackupMember = ""
	}
	err := g.save() // first, so that a power failure cannot leave a member without data sets
	for _, s := range g.Structures {
		if d := s.dataSet(m.Name); d != nil {
			s.DataSets = slices.DeleteFunc(s.DataSets, func(other *smds) bool { return other == d })
			err = errors.Join(err, g.save(), d.close(), removeIfExists(g.disk, dataSetPath(d.name())))
		}
	}
	for _, dir := range []string{dasdDir, migratedDir} {
		names, listErr := g.disk.List(dir)
		for _, name := range names {
			if strings.HasPrefix(name, "MQ."+m.Name+".") && reservedName.MatchString(name) {
				err = errors.Join(err, g.disk.Remove(dir+"/"+name))
			}
		}
		err = errors.Join(err, listErr)
	}
	return err
}

// verify runs VERIFY QSG. It compares the queues that each structure holds with the
// queue definitions in Db2.
func (u *qsgUtility) verify() error {
	if !u.groupExists() {
		return u.refuse("CSQU571E QSG %s entry cannot be verified, not found in DB2 table CSQ.ADMIN_B_QSG", u.qsg)
	}
	for _, s := range u.sortedStructures() {
		for _, q := range sortedValues(s.Queues) {
			if !q.definedInDB2() {
				u.print("CSQU572E Usage map T03_LH_ARRAY and DB2 table CSQ.OBJ_B_QUEUE inconsistent")
				u.print("CSQU578E Queue %d in usage map for structure %s has no entry in table", q.ListHeader, s.Name)
				u.code = qsgInconsistent
			}
		}
	}
	if u.code == 0 {
		u.print("CSQU570I QSG %s successfully verified", u.qsg)
	}
	return nil
}
