package multi

import (
	"errors"
	"fmt"
	"path"
	"strconv"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// parentDirs are the directories in which a queue manager's data and log directories are
// created. Empty values select the defaults of the installation and mqs.ini.
type parentDirs struct{ data, log string }

// chooseDirs sets the data and log directories of spec if they are empty. Both get the
// same base name, which no other queue manager uses; see the IBM topic "IBM MQ file
// names".
func (h *Host) chooseDirs(spec *qmgr.Spec, parents parentDirs, ini machineIni) error {
	if parents.data == "" {
		parents.data = dataDir + "/qmgrs"
	}
	if parents.log == "" {
		var err error
		if parents.log, err = h.logDefaultPath(ini); err != nil {
			return err
		}
	}
	directory, err := qmgr.DirectoryFor(spec.Name, func(name string) bool {
		return h.isDir(path.Join(parents.data, name)) || h.isDir(path.Join(parents.log, name))
	})
	if err != nil {
		return err
	}
	if spec.DataDir == "" {
		spec.DataDir = path.Join(parents.data, directory)
	}
	if spec.LogDir == "" {
		spec.LogDir = path.Join(parents.log, directory)
	}
	for _, dir := range []string{spec.DataDir, spec.LogDir} {
		if h.isDir(dir) { // never take over an existing directory
			return fmt.Errorf("%w: %s", qmgr.ErrExists, h.absPath(dir))
		}
	}
	return nil
}

// isDir reports whether a directory exists, even if it is empty.
func (h *Host) isDir(name string) bool {
	if names, err := h.disk.List(name); err != nil || len(names) > 0 {
		return err == nil
	}
	// An in-memory disk lists any name as an empty directory, so check that the name exists.
	f, err := h.disk.Open(name)
	if err != nil {
		return errors.Is(err, fsys.ErrNotRegular)
	}
	_ = f.Close() // nothing was written
	return true
}

// logTypeFlags maps the flags of crtmqm and migmqlog to log types. The meanings of -lla and
// -lln have not been verified against a real IBM MQ installation.
var logTypeFlags = map[string]extents.Settings{
	"lc":  {Kind: extents.Circular},
	"ll":  {Kind: extents.Linear, Management: extents.Manual},
	"lla": {Kind: extents.Linear, Management: extents.Automatic},
	"lln": {Kind: extents.Linear, Management: extents.Archive},
}

// crtmqm creates a queue manager.
func crtmqm(inv *invocation) int {
	name, ok := inv.optionalOperand()
	if !ok || name == "" {
		return inv.usageError("crtmqm requires a queue manager name")
	}
	// -oa is the authorization model. It is validated but has no effect.
	if oa := inv.flags.value("oa"); inv.flags.has("oa") && oa != "group" && oa != "user" {
		return inv.usageError("invalid -oa %s: use group or user", oa)
	}
	attributes, err := inv.managerAttributes()
	if err != nil {
		return inv.usageError("%v", err)
	}
	spec := qmgr.Spec{Name: name, DeadQ: inv.flags.value("u"), Attributes: attributes}
	// The log type: circular, or linear with one of three kinds of extent management.
	typeFlags := inv.flags.present("lc", "ll", "lla", "lln")
	if len(typeFlags) > 1 {
		return inv.usageError("specify only one of -lc, -ll, -lla and -lln")
	}
	for _, typeFlag := range typeFlags {
		// -lla and -lln were added in 9.0.2.
		if (typeFlag == "lla" || typeFlag == "lln") && !inv.level.AtLeast(9, 0, 2) {
			return inv.usageError("unknown flag -%s", typeFlag)
		}
		spec.Log = logTypeFlags[typeFlag]
	}
	// The log size: pages per extent, and the numbers of primary and secondary extents.
	for flag, field := range map[string]*int{"lf": &spec.Log.FilePages, "lp": &spec.Log.Primary, "ls": &spec.Log.Secondary} {
		if !inv.flags.has(flag) {
			continue
		}
		n, err := strconv.Atoi(inv.flags.value(flag))
		if err != nil || n <= 0 {
			return inv.usageError("invalid -%s %s: must be a positive number", flag, inv.flags.value(flag))
		}
		*field = n
	}
	parents, err := inv.parseParentDirs()
	if err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return exitBadLogLocation
	}
	return inv.createAndReport(spec, parents)
}

// managerFlags maps crtmqm flags to the queue manager attributes they set.
var managerFlags = map[string]string{"c": "DESCR", "d": "DEFXMITQ", "h": "MAXHANDS", "t": "TRIGINT", "x": "MAXUMSGS"}

// managerAttributes validates and returns the attributes set by flags.
func (inv *invocation) managerAttributes() (map[string]string, error) {
	attributes := map[string]string{}
	for flag, name := range managerFlags {
		attr, known := objects.ClassOf(objects.QueueManager).Attribute(inv.level, name)
		if !inv.flags.has(flag) || !known {
			continue
		}
		value, err := attr.Check([]string{inv.flags.value(flag)})
		if err != nil {
			return nil, fmt.Errorf("-%s: %w", flag, err)
		}
		attributes[name] = value
	}
	return attributes, nil
}

// parseParentDirs parses the flags -md (parent of the data directory) and -ld (parent of
// the log directory).
func (inv *invocation) parseParentDirs() (dirs parentDirs, err error) {
	for flag, field := range map[string]*string{"md": &dirs.data, "ld": &dirs.log} {
		if err == nil && inv.flags.has(flag) {
			*field, err = inv.diskName(inv.flags.value(flag))
		}
	}
	return dirs, err
}

// createAndReport creates the queue manager, prints the messages of crtmqm and returns
// its exit code. With the flag -q it also makes the new queue manager the default one.
func (inv *invocation) createAndReport(spec qmgr.Spec, parents parentDirs) int {
	m, err := inv.create(inv.ctx, spec, parents)
	switch {
	case errors.Is(err, qmgr.ErrInvalidName):
		return inv.fail(exitNameError, "AMQ7048", amqerr.Inserts{C1: spec.Name})
	case errors.Is(err, qmgr.ErrExists), errors.Is(err, ErrNameInUse):
		return inv.fail(exitExists, "AMQ8110", amqerr.Inserts{C1: spec.Name})
	case errors.Is(err, extents.ErrSettings):
		fmt.Fprintln(&inv.stderr, err)
		return exitBadLogSize
	case err != nil:
		return inv.reportError(err)
	}
	inv.printMessage("AMQ8001", amqerr.Inserts{C1: m.Name()})
	inv.printLine("Directory '%s' created.", m.DataPath())
	inv.printLine("The queue manager is associated with installation '%s'.", installation)
	inv.printLine("Creating or replacing default objects for queue manager '%s'.", m.Name())
	inv.printLine("Default objects statistics : %d created. 0 replaced. 0 failed.", len(objects.System(inv.level)))
	inv.printLine("Completing setup.")
	inv.printLine("Setup completed.")
	if !inv.flags.has("q") {
		return exitOK
	}
	if err := inv.setDefault(m.Name()); err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return exitBadDefault
	}
	return exitOK
}

// setDefault makes the named queue manager the default one in mqs.ini.
func (h *Host) setDefault(name string) error {
	ini, err := h.readIni()
	if err != nil {
		return err
	}
	if ini, err = ini.removeStanza("DefaultQueueManager", ini.defaultManager()); err != nil {
		return err
	}
	return h.replaceFile(mqsIni, ini.appendStanza(fmt.Sprintf("DefaultQueueManager:\n   Name=%s\n", name)))
}
