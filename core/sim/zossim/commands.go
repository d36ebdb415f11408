package zossim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// The handlers of the MQSC commands that change something; see [commands] and [mqscsim.Call].

var (
	structureName = lazyregexp.New(`^[A-Z][A-Z0-9]{0,11}$`)
	queueName     = lazyregexp.New(`^[A-Za-z0-9./_%]{1,48}$`)
	// reservedName matches the names that the simulator gives to logs, bootstrap data
	// sets and page sets, such as MQ.QM01.PSID00.
	reservedName = lazyregexp.New(`^MQ\.[^.]+\.(LOGCOPY|ARC[12]|BSDS|PSID)`)
)

// archiveLogCommand runs ARCHIVE LOG, which ends the current active log early so that it
// is archived.
func (m *member) archiveLogCommand(c *mqscsim.Call) error {
	c.RequireNoName()
	if c.Err != nil {
		return c.Err
	}
	if m.LogSuspended {
		return ErrLogSuspended
	}
	if m.log.onLastLog() {
		return mqscsim.Errorf("CSQJ319I", "CURRENT ACTIVE LOG DATA SET IS THE LAST AVAILABLE ACTIVE LOG DATA SET. ARCHIVE LOG PROCESSING WILL BE TERMINATED")
	}
	if err := m.log.truncate(); err != nil {
		return err
	}
	m.addReply(c, "CSQJ311I", "CSQJC005 LOG ARCHIVE (OFFLOAD) TASK INITIATED")
	return m.checkpoint()
}

func (m *member) startQueueManager(c *mqscsim.Call) error {
	c.RequireNoName()
	if c.Err != nil {
		return c.Err
	}
	if m.active() {
		return mqscsim.Errorf("CSQY003I", "QUEUE MANAGER IS ALREADY ACTIVE")
	}
	if err := m.checkStructures(); err != nil {
		return err
	}
	if m.NoXCFEntry {
		m.issue("CSQ5011E", "XCF group CSQG%s has no entry for %s; run CSQ5PQSG ADD QMGR", m.group.Spec.Name, m.Name)
		return startFailure(reasonNoXCFEntry)
	}
	return m.start(false /* confirmed */)
}

func (m *member) stopQueueManager(c *mqscsim.Call) error {
	// MODE is only validated: no simulated time passes, so both modes back out open work.
	c.Choice("MODE", "", "QUIESCE", "FORCE")
	c.RequireNoName()
	if c.Err != nil {
		return c.Err
	}
	return m.stop()
}

func (m *member) defineLocalQueue(c *mqscsim.Call) error {
	name := c.Value("QLOCAL")
	shared := c.Choice("QSGDISP", "QMGR", "QMGR", "SHARED") == "SHARED"
	maxDepth := requestedMaxDepth(c)
	if !queueName.MatchString(name) {
		c.Fail(mqscsim.BadValue("QLOCAL", name))
	}
	if _, err := m.group.findQueue(m, name); !errors.Is(err, engine.ErrNoObject) {
		c.Fail(mqscsim.Errorf("CSQM095I", "QLOCAL(%s) ALREADY EXISTS", name))
	}
	if !shared {
		if c.Err == nil {
			m.Queues[name] = &queue{Name: name, MaxDepth: maxDepth}
		}
		return c.Err
	}
	s := m.namedStructure(c)
	switch {
	case c.Err != nil:
		return c.Err
	case len(s.Queues) >= maxQueuesPerStructure:
		return mqscsim.Errorf("CSQM090E", "FAILURE REASON CODE X'00D44009': structure %s has %d queues", s.Name, len(s.Queues))
	}
	s.defineQueue(name)
	s.Queues[name].MaxDepth = maxDepth
	return nil
}

// alterLocalQueue finds a shared queue only if the command has QSGDISP(SHARED), as z/OS does.
func (m *member) alterLocalQueue(c *mqscsim.Call) error {
	name := c.Value("QLOCAL")
	disposition := c.Choice("QSGDISP", "QMGR", "QMGR", "SHARED")
	maxDepth := requestedMaxDepth(c)
	q := m.Queues[name]
	if disposition == "SHARED" {
		q = m.group.sharedQueue(name)
	}
	switch {
	case c.Err != nil:
		return c.Err
	case disposition == "SHARED" && m.noDB2():
		return errNoDB2
	case q == nil:
		return mqscsim.Errorf("CSQM125I", "QLOCAL(%s) QSGDISP(%s) WAS NOT FOUND", name, disposition)
	case maxDepth != nil:
		q.MaxDepth = maxDepth
	}
	return nil
}

// requestedMaxDepth returns nil if the command does not set MAXDEPTH.
func requestedMaxDepth(c *mqscsim.Call) *int {
	if !c.Has("MAXDEPTH") {
		return nil
	}
	return new(c.Number("MAXDEPTH", 0, 0, highestMaxDepth))
}

// namedStructure returns the structure that the CFSTRUCT keyword names. It sets c.Err if the
// structure does not exist or Db2 is down.
func (m *member) namedStructure(c *mqscsim.Call) *structure {
	name := c.Required("CFSTRUCT")
	s := m.group.Structures[name]
	if s == nil {
		c.Fail(structureNotFound(name))
	}
	if m.noDB2() {
		c.Fail(errNoDB2)
	}
	return s
}

func structureNotFound(name string) *mqscsim.Error {
	return mqscsim.Errorf("CSQM125I", "CFSTRUCT(%s) WAS NOT FOUND", name)
}

func (m *member) defineStructure(c *mqscsim.Call) error {
	g := m.group
	name := c.Value("CFSTRUCT")
	switch {
	case !structureName.MatchString(name):
		c.Fail(mqscsim.BadValue("CFSTRUCT", name))
	case g.Structures[name] != nil:
		c.Fail(mqscsim.Errorf("CSQM095I", "CFSTRUCT(%s) ALREADY EXISTS", name))
	case len(g.Structures) >= maxStructures:
		c.Fail(mqscsim.Errorf("CSQM090E", "FAILURE REASON CODE X'00D4400A': the group has %d application structures", maxStructures))
	case m.noDB2():
		c.Fail(errNoDB2)
	}
	d := m.applyAttributes(c, name, newDefinition(c.Number("CFLEVEL", recoverableCFLevel, 1, maxCFLevel)))
	if c.Err != nil {
		return c.Err
	}
	return g.defineStructure(name, d)
}

func (m *member) alterStructure(c *mqscsim.Call) error {
	s := m.namedStructure(c)
	if c.Err != nil {
		return c.Err
	}
	d := s.Definition
	level := c.Number("CFLEVEL", d.Level, d.Level, maxCFLevel) // the level cannot be lowered
	if level == maxCFLevel && d.Level < maxCFLevel {
		d.raiseToLevel5("DB2") // DEFINE defaults to SMDS, but ALTER keeps the Db2 offload of level 4
	}
	d.Level = level
	d = m.applyAttributes(c, s.Name, d)
	switch {
	case c.Err != nil:
		return c.Err
	case len(s.DataSets) > 0 && (d.DSGroup != s.DSGroup || d.DSBlock != s.DSBlock):
		return mqscsim.Errorf("CSQM162I", "CFSTRUCT(%s) DSGROUP AND DSBLOCK CANNOT BE ALTERED AFTER A DATA SET HAS BEEN OPENED", s.Name)
	case s.Recover && !d.Recover && (s.entries > 0 || s.failed() || s.Task != nil):
		return mqscsim.Errorf("CSQM162I", "CFSTRUCT(%s) RECOVER CANNOT BE ALTERED, THE STRUCTURE IS IN USE OR HAS FAILED", s.Name)
	}
	return s.alter(d)
}

// applyAttributes returns d, the definition of the named structure, with the command's
// attributes other than CFLEVEL applied. Below the highest CFLEVEL, only RECOVER may be
// set.
func (m *member) applyAttributes(c *mqscsim.Call, name string, d Definition) Definition {
	d.Recover = c.Flag("RECOVER", d.Recover)
	if d.Recover && d.Level < recoverableCFLevel {
		c.Fail(mqscsim.Errorf("CSQM150I", "RECOVER(YES) AND CFLEVEL(%d) VALUES ARE INCOMPATIBLE", d.Level))
	}
	if d.Level < maxCFLevel {
		for _, keyword := range structureKeywords {
			if keyword != "CFLEVEL" && keyword != "RECOVER" && c.Has(keyword) {
				c.Fail(mqscsim.Errorf("CSQM150I", "%s AND CFLEVEL(%d) VALUES ARE INCOMPATIBLE", keyword, d.Level))
			}
		}
		return d
	}
	d.RecAuto = c.Flag("RECAUTO", d.RecAuto)
	d.DSExpand = c.Flag("DSEXPAND", d.DSExpand)
	d.ConLoss = c.Choice("CFCONLOS", d.ConLoss, "ASQMGR", "TERMINATE", "TOLERATE")
	if offload := c.Choice("OFFLOAD", d.Offload, "SMDS", "DB2"); offload != d.Offload {
		d.Offload = offload
		d.Rules = defaultRules(offload)
	}
	// Offload rule n moves messages larger than OFFLDnSZ out of the structure once it is
	// OFFLDnTH percent full.
	for i := range d.Rules {
		rule := &d.Rules[i]
		rule.Size = c.Size(fmt.Sprintf("OFFLD%dSZ", i+1), rule.Size, func(n int64) bool { return n <= 64<<10 })
		rule.Threshold = int64(c.Number(fmt.Sprintf("OFFLD%dTH", i+1), int(rule.Threshold), 0, 100))
	}
	d.DSBlock = c.Size("DSBLOCK", d.DSBlock, sizing.ValidBlockSize)
	d.DSBufs = c.Number("DSBUFS", d.DSBufs, 1, 9999)
	d.DSGroup = cmp.Or(c.Value("DSGROUP"), d.DSGroup)
	switch {
	case d.DSGroup == "" && d.Offload == "SMDS":
		c.Fail(mqscsim.Errorf("CSQM132I", "OFFLOAD(SMDS) REQUIRES DSGROUP"))
	case d.DSGroup != "" && !m.group.validDSGroup(name, d):
		c.Fail(mqscsim.BadValue("DSGROUP", d.DSGroup))
	}
	return d
}

// validDSGroup reports whether the name pattern d.DSGroup of the named structure yields,
// for every member, a valid data set name that is not used for anything else. The pattern
// must contain "*", which stands for the member's name.
func (g *Group) validDSGroup(name string, d Definition) bool {
	taken := map[string]bool{}
	for _, s := range g.Structures {
		for _, m := range g.Members {
			if s.Name != name {
				taken[s.dataSetName(m.Name)] = true
			}
		}
	}
	for _, m := range g.Members {
		dataSet := d.dataSetName(m.Name)
		if _, err := idcams.Quote(dataSet); err != nil || taken[dataSet] || reservedName.MatchString(dataSet) {
			return false
		}
	}
	return strings.Contains(d.DSGroup, "*")
}

// structureInUse returns message CSQE101I. csect is the name of the IBM MQ module that
// issues the message.
func structureInUse(csect string, s *structure) *mqscsim.Error {
	return mqscsim.Errorf("CSQE101I", "%s Unable to backup or recover structure %s, structure in use", csect, s.Name)
}

func notRecoverable(s *structure) *mqscsim.Error {
	return mqscsim.Errorf("CSQE108E", "Unable to backup or recover structure %s, structure does not support recovery", s.Name)
}

// backupStructures runs BACKUP CFSTRUCT. A name that ends in "*" selects all recoverable
// structures with that prefix.
func (m *member) backupStructures(c *mqscsim.Call) error {
	pattern := c.Value("CFSTRUCT")
	// EXCLINT (exclusion interval) is in seconds: 30 by default, and from 30 to 600.
	exclude := time.Duration(c.Number("EXCLINT", 30, 30, 600)) * time.Second
	prefix, hasWildcard := strings.CutSuffix(pattern, "*")
	selected := slices.DeleteFunc(m.group.sortedStructures(), func(s *structure) bool {
		return s.Name != pattern && !(hasWildcard && s.Recover && strings.HasPrefix(s.Name, prefix))
	})
	switch {
	case c.Err != nil:
		return c.Err
	case m.noDB2():
		return errNoDB2
	case len(selected) == 0:
		return structureNotFound(pattern)
	}
	for _, s := range selected {
		switch {
		case !s.Recover:
			return notRecoverable(s)
		case s.failed():
			return mqscsim.Errorf("CSQE035E", "CSQELRBK Structure %s in failed state, recovery needed", s.Name)
		case !m.canUse(s):
			return mqscsim.Errorf("CSQE106E", "CSQELRBK Unable to backup structure %s, reason=%s", s.Name, reasonFailed)
		// a backup or recovery is running
		case s.Task != nil:
			inUse := structureInUse("CSQELRBK", s)
			m.writeSyslog(inUse.ID, inUse.Text)
			return inUse
		}
	}
	for i, s := range selected {
		if err := s.startBackup(m, exclude); errors.Is(err, ErrLogFull) {
			for _, started := range selected[:i] {
				started.abortBackup(reasonFailed)
			}
			return mqscsim.Errorf("CSQJ111A", "OUT OF SPACE IN ACTIVE LOG DATA SETS")
		} else if err != nil {
			return err
		}
		m.addReply(c, "CSQE105I", "CSQELRBK BACKUP task initiated for structure %s", s.Name)
	}
	return nil
}

// recoverCommand runs RECOVER CFSTRUCT for one or more structures.
func (m *member) recoverCommand(c *mqscsim.Call) error {
	purge := c.Choice("TYPE", "NORMAL", "NORMAL", "PURGE") == "PURGE"
	names := c.Params[0].Values
	if len(names) == 0 {
		c.Value("CFSTRUCT") // records the error for a missing name in c.Err
	}
	var selected []*structure
	for _, name := range names {
		switch s := m.group.Structures[name]; {
		case s == nil:
			c.Fail(structureNotFound(name))
		case !s.Recover:
			c.Fail(notRecoverable(s))
		case !s.needsRecovery():
			c.Fail(mqscsim.Errorf("CSQE102E", "Unable to recover structure %s, not in failed state", name))
		case s.Task != nil:
			c.Fail(structureInUse("CSQERCFS", s))
		case !slices.Contains(selected, s):
			selected = append(selected, s)
			m.addReply(c, "CSQE104I", "CSQERCFS RECOVER task initiated for structure %s", name)
		}
	}
	if c.Err != nil {
		return c.Err
	}
	// As in IBM MQ, the reply only says that the recovery task started, so a failed
	// recovery does not reject the command.
	err := m.recoverStructures(selected, purge)
	if errors.Is(err, errRecovery) {
		m.group.recoveryFailed = true
		return nil
	}
	return err
}

// resetStructure runs RESET CFSTRUCT ACTION(FAIL), which makes a structure fail.
func (m *member) resetStructure(c *mqscsim.Call) error {
	s := m.namedStructure(c)
	c.Required("ACTION")
	c.Choice("ACTION", "", "FAIL")
	switch {
	case c.Err != nil:
		return c.Err
	case s.Level < maxCFLevel:
		return mqscsim.Errorf("CSQM150I", "ACTION(FAIL) AND CFLEVEL(%d) VALUES ARE INCOMPATIBLE", s.Level)
	case s.failed():
		return mqscsim.Errorf("CSQE138I", "Structure %s is already in the failed state", s.Name)
	case s.Task != nil:
		return mqscsim.Errorf("CSQE139I", "Unable to fail structure %s, structure in use", s.Name)
	}
	return s.fail()
}

// dataSets returns the shared message data sets that the command selects. SMDS(QM01)
// CFSTRUCT(APP1) selects the one that member QM01 owns in structure APP1, and SMDS(*)
// those of all members; SMDSCONN works likewise. It sets c.Err if there are none.
func (m *member) dataSets(c *mqscsim.Call) []*smds {
	s := m.namedStructure(c)
	owner := c.Value(c.Object())
	if c.Err != nil {
		return nil
	}
	selected := slices.DeleteFunc(slices.Clone(s.DataSets), func(d *smds) bool { return owner != "*" && d.Owner != owner })
	if len(selected) == 0 {
		c.Fail(mqscsim.Errorf("CSQM125I", "%s(%s) CFSTRUCT(%s) WAS NOT FOUND", c.Object(), owner, s.Name))
	}
	return selected
}

// alterSMDS runs ALTER SMDS. The value DEFAULT means that the structure's setting
// applies; it is stored as 0 for DSBUFS and as "" for DSEXPAND.
func (m *member) alterSMDS(c *mqscsim.Call) error {
	selected := m.dataSets(c)
	expand := c.Choice("DSEXPAND", "", "YES", "NO", "DEFAULT")
	buffers := 0
	if c.Value("DSBUFS") != "DEFAULT" {
		buffers = c.Number("DSBUFS", 0, 1, 9999)
	}
	if c.Err != nil {
		return c.Err
	}
	for _, d := range selected {
		if c.Has("DSBUFS") {
			d.DSBufs = buffers
			d.Buffers = bufferPool{}
			d.report("CSQE243I", "%s now has DSBUFS(%s)", d.id(), c.Value("DSBUFS"))
		}
		if expand == "" {
			continue
		}
		// Allowing expansion also clears an earlier failure to expand.
		d.DSExpand = strings.TrimPrefix(expand, "DEFAULT")
		if expand != "NO" && d.ExpansionError == "FAILED" {
			d.ExpansionError = ""
		}
		d.report("CSQE244I", "%s now has DSEXPAND(%s)", d.id(), expand)
	}
	return nil
}

func (m *member) resetSMDS(c *mqscsim.Call) error {
	selected := m.dataSets(c)
	access := c.Choice("ACCESS", "", "ENABLED", "DISABLED")
	status := c.Choice("STATUS", "", "FAILED", "RECOVERED")
	switch {
	case c.Err != nil:
		return c.Err
	case access == "" && status == "":
		return mqscsim.Errorf("CSQ9009E", "'ACCESS' or 'STATUS' not specified")
	case status != "" && c.Name() == "*":
		return mqscsim.Errorf("CSQM150I", "SMDS(*) AND STATUS VALUES ARE INCOMPATIBLE")
	}
	for _, d := range selected {
		if err := d.close(); err != nil {
			return err
		}
		if access != "" {
			d.Disabled = access == "DISABLED"
			d.report("CSQE242I", "%s now has ACCESS(%s)", d.id(), access)
		}
		switch status {
		case "FAILED":
			d.fail()
		case "RECOVERED":
			d.FailedAt = time.Time{}
			d.report("CSQE241I", "%s now has STATUS(RECOVERED)", d.id())
		}
		d.verify()
	}
	return nil
}

// setSMDSConnection runs START SMDSCONN and STOP SMDSCONN.
func (m *member) setSMDSConnection(c *mqscsim.Call) error {
	stop := c.Verb == "STOP"
	availability := "NORMAL"
	if stop {
		availability = "STOPPED"
	}
	selected := m.dataSets(c)
	if c.Err != nil {
		return c.Err
	}
	for _, d := range selected {
		if d.Stopped == nil {
			d.Stopped = map[string]bool{}
		}
		d.Stopped[m.Name] = stop
		m.issue("CSQE247I", "SMDSCONN(%s) CFSTRUCT(%s) now has AVAIL(%s)", d.Owner, d.structure.Name, availability)
	}
	return nil
}
