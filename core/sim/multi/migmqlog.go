package multi

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

var migrateCommands = map[string]command{
	"migmqlog": {
		usage:     "migmqlog -m QMgrName [-ld LogPath] [-lc | -ll | -lla | -lln]",
		supported: []string{"m=", "ld=", "lc", "ll", "lla", "lln"}, usageCode: exitBadArguments, run: migmqlog, unsupported: []string{"lr="},
	},
}

// migmqlog simulates the MQ command that changes the log type or log management of a
// stopped queue manager. -lc selects a circular log, and -ll, -lla and -lln a linear one
// (see logTypeFlags). The log is migrated in place or, with -ld, to a new directory,
// which leaves the old log unchanged. Then qm.ini is updated.
//
// An interrupted migration must be run again. Until then, starting the queue manager can
// fail.
func migmqlog(inv *invocation) int {
	typeFlags := inv.flags.present("lc", "ll", "lla", "lln")
	if len(inv.operands) > 0 || !inv.flags.has("m") || len(typeFlags) > 1 || len(typeFlags) == 0 && !inv.flags.has("ld") {
		return inv.usageError("migmqlog requires -m, and -ld or one of -lc, -ll, -lla and -lln")
	}
	m, code := inv.queueManager(inv.flags.value("m"), "AMQ8118", exitNoManager)
	switch {
	case m == nil:
		return code
	case m.State() == qmgr.Running:
		return inv.fail(exitRunning, "AMQ7005", amqerr.Inserts{})
	}
	current := m.LogSettings()
	wanted := current
	for _, typeFlag := range typeFlags {
		// -lla (automatic log management) and -lln (archive log management) were added in
		// MQ 9.0.2.
		if (typeFlag == "lla" || typeFlag == "lln") && !inv.level.AtLeast(9, 0, 2) {
			return inv.usageError("unknown flag -%s", typeFlag)
		}
		wanted.Kind, wanted.Management = logTypeFlags[typeFlag].Kind, logTypeFlags[typeFlag].Management
	}
	newDir, err := inv.migrationDir(m)
	if err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return exitBadLogLocation
	}
	iniFile := path.Join(m.DataDir(), "qm.ini")
	content, err := fsys.ReadAll(inv.disk, iniFile)
	if err == nil {
		iniSettings := wanted
		if !inv.level.AtLeast(9, 0, 2) {
			iniSettings.Management = "" // older releases have no LogManagement attribute
		}
		content, err = updateLogStanza(content, iniSettings, inv.absPath(newDir)+"/")
	}
	if err != nil {
		return inv.reportError(err)
	}
	updateIni := func() error { return inv.replaceFile(iniFile, content) }
	if newDir == m.LogDir() {
		err = extents.MigrateInPlace(inv.disk, newDir, current, wanted, updateIni)
	} else {
		err = extents.Migrate(inv.disk, m.LogDir(), newDir, current, wanted, updateIni)
	}
	return inv.finishMigration(m, err)
}

// migrationDir returns the directory of the migrated log. With -ld, that is a
// subdirectory of the given path, named like the queue manager's data directory. Without
// -ld, the log stays where it is.
func (inv *invocation) migrationDir(m *qmgr.Manager) (string, error) {
	if !inv.flags.has("ld") {
		return m.LogDir(), nil
	}
	dir, err := inv.diskName(inv.flags.value("ld"))
	if err != nil {
		return "", err
	}
	return path.Join(dir, path.Base(m.DataDir())), nil
}

// finishMigration reports err, the result of a migration, and returns the exit code.
// After a successful migration it reopens the queue manager.
func (inv *invocation) finishMigration(m *qmgr.Manager, err error) int {
	var controlErr *extents.ControlError
	switch {
	case errors.As(err, &controlErr), errors.Is(err, extents.ErrForeign):
		fmt.Fprintln(&inv.stderr, err)
		return inv.fail(exitLogNotAvailable, "AMQ7017", amqerr.Inserts{})
	case errors.Is(err, fs.ErrNotExist): // an extent is missing
		fmt.Fprintln(&inv.stderr, err)
		return inv.fail(exitLogNotAvailable, "AMQ7017", amqerr.Inserts{})
	case errors.Is(err, extents.ErrFull), errors.Is(err, extents.ErrSettings):
		fmt.Fprintln(&inv.stderr, err)
		return exitBadLogSize
	case errors.Is(err, fs.ErrExist):
		fmt.Fprintln(&inv.stderr, err)
		return exitBadLogLocation
	case err != nil:
		return inv.reportError(err)
	}
	if err := inv.Reopen(m.Name()); err != nil {
		return inv.reportError(err)
	}
	inv.printLine("The log of queue manager '%s' was migrated.", m.Name())
	return exitOK
}

// updateLogStanza returns the content of qm.ini with new settings in its Log stanza
// (section), and everything else unchanged. A setting with an empty value is removed.
func updateLogStanza(content []byte, log extents.Settings, logPath string) ([]byte, error) {
	lines := strings.SplitAfter(string(content), "\n")
	stanza, ok := mqini.Parse(content).Get("Log")
	if !ok {
		return nil, errors.New("qm.ini has no Log stanza")
	}
	updates := []struct{ name, value string }{
		{"LogType", string(log.Kind)}, {"LogPath", logPath}, {"LogManagement", string(log.Management)},
	}
	for _, update := range updates {
		i := slices.IndexFunc(stanza.Attributes, func(a mqini.Attribute) bool { return strings.EqualFold(a.Name, update.name) })
		line := "   " + update.name + "=" + update.value + "\n"
		if update.value == "" {
			line = ""
		}
		switch {
		case i >= 0:
			lines[stanza.Attributes[i].Line-1] = line
		case line != "": // insert after the first attribute
			first := stanza.Attributes[0].Line - 1
			lines[first] = strings.TrimSuffix(lines[first], "\n") + "\n" + line
		}
	}
	return []byte(strings.Join(lines, "")), nil
}
