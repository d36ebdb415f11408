package zossim

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// allocation is the state of a structure in the coupling facility. The zero value is an
// allocated structure that every member uses.
//
// z/OS knows a structure by the group's name followed by the structure's name, such as
// QSG1APP1.
type allocation struct {
	Deleted     bool            // not allocated; the next member that starts allocates it
	Old         bool            // left by an earlier instance of the group; see LeaveOldStructures
	Forced      map[string]bool // the members whose connection was deleted with SETXCF FORCE
	Unreachable map[string]bool // the members that have lost connectivity to the structure
}

// States of a connection. The connection of a member that ended abnormally is
// failed-persistent until the member restarts.
const (
	connectionActive = "ACTIVE"
	connectionFailed = "FAILED-PERSISTENT"
)

// Reason codes of CSQV086E.
const (
	reasonStructureUnusable = "00C51027"
	reasonConnectivity      = "00C510AB" // connectivity was lost, or the structure failed
	reasonLogUnusable       = "00D1032A"
	reasonNoXCFEntry        = "00F50013"
)

// startFailure returns the message with which START QMGR fails.
func startFailure(reason string) *mqscsim.Error {
	return mqscsim.Errorf("CSQV086E", "QUEUE MANAGER ABNORMAL TERMINATION REASON=%s", reason)
}

// updateAllocation calls fn to change the allocation of the named structure.
func (g *Group) updateAllocation(name string, fn func(*allocation)) {
	if g.Allocations == nil {
		g.Allocations = map[string]allocation{}
	}
	a := g.Allocations[name]
	fn(&a)
	g.Allocations[name] = a
}

// addToSet returns set with name added. set may be nil.
func addToSet(set map[string]bool, name string) map[string]bool {
	if set == nil {
		set = map[string]bool{}
	}
	set[name] = true
	return set
}

// structureNames returns the sorted names of all structures that z/OS knows, including
// the administration structure.
func (g *Group) structureNames() []string {
	if !g.Spec.IsGroup() {
		return nil
	}
	names := slices.AppendSeq([]string{zos.AdminStructure}, maps.Keys(g.Structures))
	names = slices.AppendSeq(names, maps.Keys(g.Allocations))
	slices.Sort(names)
	return slices.Compact(names)
}

// deallocateStructures empties the coupling facility, as a power failure does.
func (g *Group) deallocateStructures() {
	for _, name := range g.structureNames() {
		g.updateAllocation(name, func(a *allocation) { a.Deleted = !a.Old })
	}
}

// LeaveOldStructures fills the coupling facility as an earlier recovery exercise would
// have left it: the administration structure, the defined structures and the named ones
// are allocated, and each has a failed-persistent connection of every member. No member
// starts (CSQE029E) until SETXCF FORCE has deleted them all.
func (g *Group) LeaveOldStructures(names ...string) error {
	return g.update(func() error {
		if !g.Spec.IsGroup() || g.anyMember() != nil {
			return fmt.Errorf("%w: old structures need a queue-sharing group without active members; stop the members of %s first", ErrInvalid, g.Spec.Name)
		}
		for _, name := range append(g.structureNames(), names...) {
			g.updateAllocation(name, func(a *allocation) { *a = allocation{Old: true} })
		}
		return nil
	})
}

// connectionState returns the state of the member's connection to the named structure, or
// "" if there is none.
func (m *member) connectionState(name string) string {
	switch a := m.group.Allocations[name]; {
	case a.Deleted || a.Forced[m.Name]:
	case a.Old || m.Status == zos.MemberFailed || m.active() && a.Unreachable[m.Name]:
		return connectionFailed
	case m.active():
		return connectionActive
	}
	return ""
}

// connectedMembers returns the members that have a connection to the named structure.
func (g *Group) connectedMembers(name string) []*member {
	return slices.DeleteFunc(slices.Clone(g.Members), func(m *member) bool { return m.connectionState(name) == "" })
}

// checkStructures returns the message with which the member fails to start, if the
// coupling facility is not usable.
func (m *member) checkStructures() error {
	g := m.group
	for _, name := range g.structureNames() {
		if g.Allocations[name].Old {
			m.issue("CSQE029E", "Unable to use structure %s, version differs from group version", name)
			return startFailure(reasonStructureUnusable)
		}
	}
	if !m.reaches(zos.AdminStructure) { // CFCONLOS does not apply to a start
		m.issue("CSQE020E", "Structure %s connection as %s failed", zos.AdminStructure, m.connectionName())
		return startFailure(reasonStructureUnusable)
	}
	return nil
}

// connectStructures connects a member that has started to all structures, and allocates
// those that do not exist.
func (m *member) connectStructures() {
	g := m.group
	for name, a := range g.Allocations {
		if a.Deleted { // the new instance has no connections of stopped members
			for _, peer := range g.Members {
				a.Forced = addToSet(a.Forced, peer.Name)
			}
		}
		a.Deleted = false
		delete(a.Forced, m.Name)
		g.Allocations[name] = a
	}
}

// The operands of the supported commands. z/OS accepts several abbreviations.
var (
	displayOperands         = lazyregexp.New(`^XCF,STR(?:UCTURE)?,STRN(?:AME|M)=([A-Z0-9_@]+\*?|\*)$`)
	forceStructureOperands  = lazyregexp.New(`^FORCE,STR(?:UCTURE)?,STRN(?:AME|M)=([A-Z0-9_@]+)$`)
	forceConnectionOperands = lazyregexp.New(`^FORCE,CON(?:NECTION)?,STRN(?:AME|M)=([A-Z0-9_@]+),CONN(?:AME|M)=([A-Z0-9]+)$`)
)

// structurePrefix returns the group's name, padded to four characters with "@" (IBM topic
// "The queue sharing group utility (CSQ5PQSG) on z/OS").
func (g *Group) structurePrefix() string { return (g.Spec.Name + "@@@")[:4] }

// displayXCF runs D XCF,STRUCTURE,STRNAME=. The name may end in "*" or be ALL.
func (g *Group) displayXCF(operands string) error {
	match := displayOperands.FindStringSubmatch(operands)
	if match == nil {
		return g.rejectCommand("IEE535I DISPLAY  INVALID PARAMETER: the simulator supports D XCF,STRUCTURE,STRNAME=name")
	}
	g.print("IXC360I  %s  DISPLAY XCF", g.now().Format("15.04.05"))
	found := false
	for _, name := range g.structureNames() {
		if ok, _ := path.Match(match[1], g.structurePrefix()+name); ok || match[1] == "ALL" {
			found = true
			g.displayStructure(name)
		}
	}
	if !found {
		g.print("NO STRUCTURES MATCH THE SPECIFIED CRITERIA")
	}
	return nil
}

func (g *Group) displayStructure(name string) {
	g.print("STRNAME: %s%s", g.structurePrefix(), name)
	if g.Allocations[name].Deleted {
		g.print(" STATUS: NOT ALLOCATED")
		return
	}
	connected := g.connectedMembers(name)
	g.print(" STATUS: ALLOCATED")
	g.print(" CFNAME         : CF01")
	if s := g.Structures[name]; s != nil && g.Spec.SCMSize > 0 {
		s.displaySCM()
	}
	g.print(" DISPOSITION    : KEEP")
	g.print(" # CONNECTIONS  : %d", len(connected))
	if len(connected) > 0 {
		g.print(" CONNECTION NAME  ID VERSION  SYSNAME  JOBNAME  ASID STATE")
		g.print(" ---------------- -- -------- -------- -------- ---- ----------------")
	}
	for _, m := range connected {
		n := m.number()
		g.print(" %-16s %02X %04X0001 SYSA     %-8s %04X %s", m.connectionName(), n, n, m.Name+"MSTR", 0x40+n, m.connectionState(name))
	}
}

// setXCF runs SETXCF FORCE,STRUCTURE and SETXCF FORCE,CONNECTION.
func (g *Group) setXCF(operands string) error {
	if match := forceStructureOperands.FindStringSubmatch(operands); match != nil {
		return g.runForce("IXC353I THE SETXCF FORCE REQUEST FOR STRUCTURE "+match[1], match[1], g.forceStructure)
	}
	match := forceConnectionOperands.FindStringSubmatch(operands)
	if match == nil {
		return g.rejectCommand("IXC309I SETXCF SYNTAX ERROR: the simulator supports FORCE,STRUCTURE,STRNAME=name and FORCE,CONNECTION,STRNAME=name,CONNAME=name")
	}
	external, connection := match[1], match[2]
	request := "IXC354I THE SETXCF FORCE REQUEST FOR CONNECTION " + connection + " IN STRUCTURE " + external
	if connection == "ALL" {
		request = "IXC363I THE SETXCF FORCE FOR ALL CONNECTIONS FOR STRUCTURE " + external
	}
	return g.runForce(request, external, func(request, name string) error { return g.forceConnections(request, name, connection) })
}

// runForce calls run with the MQ name of an allocated structure. request is the start of the
// message that reports the result.
func (g *Group) runForce(request, external string, run func(request, name string) error) error {
	name, ok := strings.CutPrefix(external, g.structurePrefix())
	switch {
	case !ok || !slices.Contains(g.structureNames(), name):
		return g.rejectCommand("%s WAS REJECTED: STRUCTURE NOT DEFINED IN THE CFRM ACTIVE POLICY", request)
	case g.Allocations[name].Deleted:
		return g.rejectCommand("%s WAS REJECTED: STRUCTURE NOT ALLOCATED OR IS PENDING DEALLOCATION", request)
	}
	return run(request, name)
}

// forceConnections deletes the named failed-persistent connection, or ALL of them.
func (g *Group) forceConnections(request, name, connection string) error {
	selected := slices.DeleteFunc(g.connectedMembers(name), func(m *member) bool { return connection != "ALL" && connection != m.connectionName() })
	failed := slices.DeleteFunc(slices.Clone(selected), func(m *member) bool { return m.connectionState(name) != connectionFailed })
	switch {
	case len(selected) == 0:
		return g.rejectCommand("%s WAS REJECTED: CONNECTION NOT DEFINED", request)
	case len(failed) == 0:
		return g.rejectCommand("%s WAS REJECTED: ACTIVE CONNECTION CANNOT BE FORCED", request)
	}
	for _, m := range failed {
		g.updateAllocation(name, func(a *allocation) { a.Forced = addToSet(a.Forced, m.Name) })
		g.print("IXC354I THE SETXCF FORCE REQUEST FOR CONNECTION %s IN STRUCTURE %s%s WAS COMPLETED: CONNECTION WAS DELETED",
			m.connectionName(), g.structurePrefix(), name)
	}
	return nil
}

// forceStructure deletes a structure that has no connections. Its content is lost.
func (g *Group) forceStructure(request, name string) error {
	if len(g.connectedMembers(name)) > 0 {
		return g.rejectCommand("%s WAS REJECTED: STRUCTURE HAS ACTIVE OR FAILED-PERSISTENT CONNECTIONS", request)
	}
	var err error
	if s := g.Structures[name]; s != nil && !s.failed() {
		err = s.fail()
	} else if name == zos.AdminStructure {
		err = g.failAdminStructure()
	}
	g.updateAllocation(name, func(a *allocation) {
		a.Deleted = true
		a.Old = false
	})
	g.print("%s WAS COMPLETED: STRUCTURE WAS DELETED", request)
	return err
}
