package multisim

import (
	"fmt"
	"strconv"
	"strings"
)

// dspmqtrn shows the units of work that are in doubt or, with -a, all that have written to
// the log. None is coordinated internally (-i). The layout is unconfirmed.
func dspmqtrn(c *call) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	external := c.has("e") || !c.has("i")
	for _, u := range m.engine.Units() {
		if u.First.LSN == 0 || !c.has("a") && !(u.Prepared && external) {
			continue
		}
		status := "ACTIVE"
		xid := ""
		if u.Prepared {
			status = "PREPARED"
			xid = fmt.Sprintf("\n   XID(%X)", u.XID)
		}
		c.printf("%s\n   Status(%s) ApplTag(%s)", c.format(msg("AMQ7056").with(0, u.ID)), status, u.Application)
		c.printf("   Started(%s) UOWLog(%s)%s", m.local(u.First.Time).Format("2006-01-02 15.04.05"), m.extentName(u.First.Segment), xid)
	}
	if c.stdout.Len() == 0 {
		c.printf("There are no such transactions on queue manager '%s'.", m.name)
	}
	return nil
}

// rsvmqtrn commits (-c) or backs out (-b) a unit of work that is in doubt. -a has nothing to
// do, because it resolves those that are coordinated internally.
func rsvmqtrn(c *call) error {
	mode, err := c.oneOf("a", "b", "c")
	if err != nil || mode == "" || !c.has("m") {
		return usagef("rsvmqtrn requires -m and one of -a, -b and -c")
	}
	m, err := c.running()
	if err != nil || mode == "a" {
		return err
	}
	id, err := strconv.ParseUint(strings.TrimPrefix(c.flags[mode], "0,"), 10, 64)
	if err != nil {
		return usagef("invalid transaction number %q", c.flags[mode])
	}
	u, err := m.engine.Unit(id)
	if err != nil || !u.Prepared {
		return &failure{exitUnknownTransaction, fmt.Sprintf("Transaction 0,%d is not known to be in doubt.", id)}
	}
	end := u.Backout
	if mode == "c" {
		end = u.Commit
	}
	endErr := end()
	forceErr := m.engine.Force()
	if endErr != nil {
		return endErr
	}
	return forceErr
}
