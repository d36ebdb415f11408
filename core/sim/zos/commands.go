package zos

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/qsgsize"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// This file holds the handlers of the MQSC commands that change something; the table in
// mqsc.go maps commands to handlers. CFSTRUCT is a coupling facility structure, and SMDS
// is a shared message data set, which holds a structure's large messages.
//
// A handler gets a [call], which embeds the member that runs the command, and reads the
// parameters through it:
//
//	c.choice(keyword, fallback, choices...)
//	c.number(keyword, fallback, low, high)
//
// These return fallback if the keyword is absent. They and c.fail record the first error
// in c.err, so a handler reads all parameters and then checks c.err once. reject(...)
// makes the error that refuses a command with an IBM MQ message.

var (
	structureName = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,11}$`)
	queueName     = regexp.MustCompile(`^[A-Za-z0-9./_%]{1,48}$`)
	// reservedName matches the names that the simulator gives to logs, bootstrap data
	// sets and page sets, such as MQ.QM01.PSID00.
	reservedName = regexp.MustCompile(`^MQ\.[^.]+\.(LOGCOPY|ARC[12]|BSDS|PSID)`)
)

// archiveLogCommand runs ARCHIVE LOG, which ends the current active log early so that it
// is archived.
func archiveLogCommand(c *call) error {
	if c.requireNoName(); c.err != nil {
		return c.err
	}
	if c.LogSuspended {
		return ErrLogSuspended
	}
	if c.log.onLastLog() {
		return reject("CSQJ319I", "CURRENT ACTIVE LOG DATA SET IS THE LAST AVAILABLE ACTIVE LOG DATA SET. ARCHIVE LOG PROCESSING WILL BE TERMINATED")
	}
	if err := c.log.truncate(); err != nil {
		return err
	}
	c.addReply("CSQJ311I", "CSQJC005 LOG ARCHIVE (OFFLOAD) TASK INITIATED")
	return c.checkpoint()
}

func startQueueManager(c *call) error {
	if c.requireNoName(); c.err != nil {
		return c.err
	}
	if c.active() {
		return reject("CSQY003I", "QUEUE MANAGER IS ALREADY ACTIVE")
	}
	if err := c.checkStructures(); err != nil {
		return err
	}
	if c.NoXCFEntry {
		c.issue("CSQ5011E", "XCF group CSQG%s has no entry for %s; run CSQ5PQSG ADD QMGR", c.group.Spec.Name, c.Name)
		return startFailure(reasonNoXCFEntry)
	}
	return c.start(false /* confirmed */)
}

func stopQueueManager(c *call) error {
	// MODE is only validated: no simulated time passes, so both modes back out open work.
	c.choice("MODE", "", "QUIESCE", "FORCE")
	if c.requireNoName(); c.err != nil {
		return c.err
	}
	return c.stop()
}

func defineLocalQueue(c *call) error {
	name, shared := c.value("QLOCAL"), c.choice("QSGDISP", "QMGR", "QMGR", "SHARED") == "SHARED"
	if !queueName.MatchString(name) {
		c.fail(badValue("QLOCAL", name))
	}
	if _, err := c.group.findQueue(c.member, name); !errors.Is(err, engine.ErrNoObject) {
		c.fail(reject("CSQM095I", "QLOCAL(%s) ALREADY EXISTS", name))
	}
	if !shared {
		if c.err == nil {
			c.Queues[name] = &queue{Name: name}
		}
		return c.err
	}
	s := c.structure()
	switch {
	case c.err != nil:
		return c.err
	case len(s.Queues) >= maxQueuesPerStructure:
		return reject("CSQM090E", "FAILURE REASON CODE X'00D44009': structure %s has %d queues", s.Name, len(s.Queues))
	}
	s.defineQueue(name)
	return nil
}

// structure returns the structure that the CFSTRUCT keyword names. It sets c.err if the
// structure does not exist or Db2 is down.
func (c *call) structure() *structure {
	name := c.required("CFSTRUCT")
	s := c.group.Structures[name]
	if s == nil {
		c.fail(structureNotFound(name))
	}
	if c.noDB2() {
		c.fail(errNoDB2)
	}
	return s
}

func structureNotFound(name string) *rejection {
	return reject("CSQM125I", "CFSTRUCT(%s) WAS NOT FOUND", name)
}

func defineStructure(c *call) error {
	g, name := c.group, c.value("CFSTRUCT")
	switch {
	case !structureName.MatchString(name):
		c.fail(badValue("CFSTRUCT", name))
	case g.Structures[name] != nil:
		c.fail(reject("CSQM095I", "CFSTRUCT(%s) ALREADY EXISTS", name))
	case len(g.Structures) >= maxStructures:
		c.fail(reject("CSQM090E", "FAILURE REASON CODE X'00D4400A': the group has %d application structures", maxStructures))
	case c.noDB2():
		c.fail(errNoDB2)
	}
	d := c.applyAttributes(name, newDefinition(c.number("CFLEVEL", recoverableCFLevel, 1, maxCFLevel)))
	if c.err != nil {
		return c.err
	}
	return g.defineStructure(name, d)
}

func alterStructure(c *call) error {
	s := c.structure()
	if c.err != nil {
		return c.err
	}
	d := s.Definition
	level := c.number("CFLEVEL", d.Level, d.Level, maxCFLevel) // the level cannot be lowered
	if level == maxCFLevel && d.Level < maxCFLevel {
		d.raiseToLevel5("DB2") // DEFINE defaults to SMDS, but ALTER keeps the Db2 offload of level 4
	}
	d.Level = level
	d = c.applyAttributes(s.Name, d)
	switch {
	case c.err != nil:
		return c.err
	case len(s.DataSets) > 0 && (d.DSGroup != s.DSGroup || d.DSBlock != s.DSBlock):
		return reject("CSQM162I", "CFSTRUCT(%s) DSGROUP AND DSBLOCK CANNOT BE ALTERED AFTER A DATA SET HAS BEEN OPENED", s.Name)
	case s.Recover && !d.Recover && (s.entries > 0 || s.failed() || s.Task != nil):
		return reject("CSQM162I", "CFSTRUCT(%s) RECOVER CANNOT BE ALTERED, THE STRUCTURE IS IN USE OR HAS FAILED", s.Name)
	}
	return s.alter(d)
}

// applyAttributes returns d, the definition of the named structure, with the command's
// attributes other than CFLEVEL applied. Below the highest CFLEVEL, only RECOVER may be
// set.
func (c *call) applyAttributes(name string, d Definition) Definition {
	if d.Recover = c.flag("RECOVER", d.Recover); d.Recover && d.Level < recoverableCFLevel {
		c.fail(reject("CSQM150I", "RECOVER(YES) AND CFLEVEL(%d) VALUES ARE INCOMPATIBLE", d.Level))
	}
	if d.Level < maxCFLevel {
		for _, keyword := range structureKeywords {
			if keyword != "CFLEVEL" && keyword != "RECOVER" && c.has(keyword) {
				c.fail(reject("CSQM150I", "%s AND CFLEVEL(%d) VALUES ARE INCOMPATIBLE", keyword, d.Level))
			}
		}
		return d
	}
	d.RecAuto, d.DSExpand = c.flag("RECAUTO", d.RecAuto), c.flag("DSEXPAND", d.DSExpand)
	d.ConLoss = c.choice("CFCONLOS", d.ConLoss, "ASQMGR", "TERMINATE", "TOLERATE")
	if offload := c.choice("OFFLOAD", d.Offload, "SMDS", "DB2"); offload != d.Offload {
		d.Offload, d.Rules = offload, defaultRules(offload)
	}
	// Offload rule n moves messages larger than OFFLDnSZ out of the structure once it is
	// OFFLDnTH percent full.
	for i := range d.Rules {
		rule := &d.Rules[i]
		rule.Size = c.size(fmt.Sprintf("OFFLD%dSZ", i+1), rule.Size, func(n int64) bool { return n <= 64<<10 })
		rule.Threshold = int64(c.number(fmt.Sprintf("OFFLD%dTH", i+1), int(rule.Threshold), 0, 100))
	}
	d.DSBlock, d.DSBufs = c.size("DSBLOCK", d.DSBlock, qsgsize.ValidBlockSize), c.number("DSBUFS", d.DSBufs, 1, 9999)
	switch d.DSGroup = cmp.Or(c.value("DSGROUP"), d.DSGroup); {
	case d.DSGroup == "" && d.Offload == "SMDS":
		c.fail(reject("CSQM132I", "OFFLOAD(SMDS) REQUIRES DSGROUP"))
	case d.DSGroup != "" && !c.group.validDSGroup(name, d):
		c.fail(badValue("DSGROUP", d.DSGroup))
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
func structureInUse(csect string, s *structure) *rejection {
	return reject("CSQE101I", "%s Unable to backup or recover structure %s, structure in use", csect, s.Name)
}

func notRecoverable(s *structure) *rejection {
	return reject("CSQE108E", "Unable to backup or recover structure %s, structure does not support recovery", s.Name)
}

// backupStructures runs BACKUP CFSTRUCT. A name that ends in "*" selects all recoverable
// structures with that prefix.
func backupStructures(c *call) error {
	pattern := c.value("CFSTRUCT")
	// EXCLINT (exclusion interval) is in seconds: 30 by default, and from 30 to 600.
	exclude := time.Duration(c.number("EXCLINT", 30, 30, 600)) * time.Second
	prefix, hasWildcard := strings.CutSuffix(pattern, "*")
	selected := slices.DeleteFunc(c.group.sortedStructures(), func(s *structure) bool {
		return s.Name != pattern && !(hasWildcard && s.Recover && strings.HasPrefix(s.Name, prefix))
	})
	switch {
	case c.err != nil:
		return c.err
	case c.noDB2():
		return errNoDB2
	case len(selected) == 0:
		return structureNotFound(pattern)
	}
	for _, s := range selected {
		switch {
		case !s.Recover:
			return notRecoverable(s)
		case s.failed():
			return reject("CSQE035E", "CSQELRBK Structure %s in failed state, recovery needed", s.Name)
		case !c.canUse(s):
			return reject("CSQE106E", "CSQELRBK Unable to backup structure %s, reason=%s", s.Name, reasonFailed)
		// a backup or recovery is running
		case s.Task != nil:
			inUse := structureInUse("CSQELRBK", s)
			c.writeSyslog(inUse.id, inUse.text)
			return inUse
		}
	}
	for i, s := range selected {
		if err := s.startBackup(c.member, exclude); errors.Is(err, ErrLogFull) {
			for _, started := range selected[:i] {
				started.abortBackup(reasonFailed)
			}
			return reject("CSQJ111A", "OUT OF SPACE IN ACTIVE LOG DATA SETS")
		} else if err != nil {
			return err
		}
		c.addReply("CSQE105I", "CSQELRBK BACKUP task initiated for structure %s", s.Name)
	}
	return nil
}

// recoverStructures runs RECOVER CFSTRUCT for one or more structures.
func recoverStructures(c *call) error {
	purge := c.choice("TYPE", "NORMAL", "NORMAL", "PURGE") == "PURGE"
	names := c.cmd.Params[0].Values
	if len(names) == 0 {
		c.value("CFSTRUCT") // records the error for a missing name in c.err
	}
	var selected []*structure
	for _, name := range names {
		switch s := c.group.Structures[name]; {
		case s == nil:
			c.fail(structureNotFound(name))
		case !s.Recover:
			c.fail(notRecoverable(s))
		case !s.needsRecovery():
			c.fail(reject("CSQE102E", "Unable to recover structure %s, not in failed state", name))
		case s.Task != nil:
			c.fail(structureInUse("CSQERCFS", s))
		case !slices.Contains(selected, s):
			selected = append(selected, s)
			c.addReply("CSQE104I", "CSQERCFS RECOVER task initiated for structure %s", name)
		}
	}
	if c.err != nil {
		return c.err
	}
	// As in IBM MQ, the reply only says that the recovery task started, so a failed
	// recovery does not reject the command.
	err := c.recoverStructures(selected, purge)
	if errors.Is(err, errRecovery) {
		c.group.recoveryFailed = true
		return nil
	}
	return err
}

// resetStructure runs RESET CFSTRUCT ACTION(FAIL), which makes a structure fail.
func resetStructure(c *call) error {
	s := c.structure()
	c.required("ACTION")
	switch c.choice("ACTION", "", "FAIL"); {
	case c.err != nil:
		return c.err
	case s.Level < maxCFLevel:
		return reject("CSQM150I", "ACTION(FAIL) AND CFLEVEL(%d) VALUES ARE INCOMPATIBLE", s.Level)
	case s.failed():
		return reject("CSQE138I", "Structure %s is already in the failed state", s.Name)
	case s.Task != nil:
		return reject("CSQE139I", "Unable to fail structure %s, structure in use", s.Name)
	}
	return s.fail()
}

// dataSets returns the shared message data sets that the command selects. SMDS(QM01)
// CFSTRUCT(APP1) selects the one that member QM01 owns in structure APP1, and SMDS(*)
// those of all members; SMDSCONN works likewise. It sets c.err if there are none.
func (c *call) dataSets() []*smds {
	s, owner := c.structure(), c.value(c.cmd.Object())
	if c.err != nil {
		return nil
	}
	selected := slices.DeleteFunc(slices.Clone(s.DataSets), func(d *smds) bool { return owner != "*" && d.Owner != owner })
	if len(selected) == 0 {
		c.fail(reject("CSQM125I", "%s(%s) CFSTRUCT(%s) WAS NOT FOUND", c.cmd.Object(), owner, s.Name))
	}
	return selected
}

// alterSMDS runs ALTER SMDS. The value DEFAULT means that the structure's setting
// applies; it is stored as 0 for DSBUFS and as "" for DSEXPAND.
func alterSMDS(c *call) error {
	selected := c.dataSets()
	expand, buffers := c.choice("DSEXPAND", "", "YES", "NO", "DEFAULT"), 0
	if c.value("DSBUFS") != "DEFAULT" {
		buffers = c.number("DSBUFS", 0, 1, 9999)
	}
	if c.err != nil {
		return c.err
	}
	for _, d := range selected {
		if c.has("DSBUFS") {
			d.DSBufs, d.Buffers = buffers, bufferPool{}
			d.report("CSQE243I", "%s now has DSBUFS(%s)", d.id(), c.value("DSBUFS"))
		}
		if expand == "" {
			continue
		}
		// Allowing expansion also clears an earlier failure to expand.
		if d.DSExpand = strings.TrimPrefix(expand, "DEFAULT"); expand != "NO" && d.ExpansionError == "FAILED" {
			d.ExpansionError = ""
		}
		d.report("CSQE244I", "%s now has DSEXPAND(%s)", d.id(), expand)
	}
	return nil
}

func resetSMDS(c *call) error {
	selected := c.dataSets()
	access, status := c.choice("ACCESS", "", "ENABLED", "DISABLED"), c.choice("STATUS", "", "FAILED", "RECOVERED")
	switch {
	case c.err != nil:
		return c.err
	case access == "" && status == "":
		return reject("CSQ9009E", "'ACCESS' or 'STATUS' not specified")
	case status != "" && c.cmd.Name() == "*":
		return reject("CSQM150I", "SMDS(*) AND STATUS VALUES ARE INCOMPATIBLE")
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
func setSMDSConnection(c *call) error {
	stop, availability := c.cmd.Verb == "STOP", "NORMAL"
	if stop {
		availability = "STOPPED"
	}
	selected := c.dataSets()
	if c.err != nil {
		return c.err
	}
	for _, d := range selected {
		if d.Stopped == nil {
			d.Stopped = map[string]bool{}
		}
		d.Stopped[c.Name] = stop
		c.issue("CSQE247I", "SMDSCONN(%s) CFSTRUCT(%s) now has AVAIL(%s)", d.Owner, d.structure.Name, availability)
	}
	return nil
}
