package multi

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/dmpmqlog"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// dumpLogCommands holds dmpmqlog, which prints the records of a recovery log.
var dumpLogCommands = map[string]command{
	"dmpmqlog": {
		usage:     "dmpmqlog [-b | -s StartLSN | -n ExtentNumber] [-e EndLSN] [-f LogFilePath] [-m QMgrName]",
		supported: []string{"b", "s=", "n=", "e=", "f=", "m="}, // "=" marks a flag that takes a value
		usageCode: exitBadArguments, run: dumpLog,
	},
}

// dumpLog implements dmpmqlog. The queue manager must be stopped, or part of its log
// would not be on disk.
func dumpLog(inv *invocation) int {
	opts := dmpmqlog.Options{
		Base: inv.flags.has("b"), Extent: inv.flags.value("n"), Zone: inv.opts.Now().Location(), Data: true,
		FormatMessage: func(id string) string { return amqerr.Format(inv.level, id, amqerr.Inserts{}) + "\n" },
	}
	var err error
	for flag, field := range map[string]*wal.LSN{"s": &opts.Start, "e": &opts.End} {
		if err == nil && inv.flags.has(flag) {
			*field, err = logformat.ParseLSN(inv.flags.value(flag))
		}
	}
	switch {
	case err != nil:
		return inv.usageError("%v", err)
	case len(inv.operands) > 0 || len(inv.flags.present("b", "s", "n")) > 1:
		return inv.usageError("dmpmqlog accepts only one of -b, -s and -n")
	}
	dir, settings, code := inv.findLog()
	if code != exitOK {
		return code
	}
	log, err := extents.Open(fsys.ReadOnly(inv.disk), dir, settings)
	if err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return inv.failDump(exitLogNotAvailable, "AMQ7017") // "Log not available."
	}
	actual := log.Settings()
	restart, _ := log.RecoveryPoints()
	source := dmpmqlog.Source{
		Segments: log.Segments(), Open: log.Open, Head: restart, Circular: actual.Kind == extents.Circular,
		Primary: actual.Primary, Secondary: actual.Secondary, FilePages: actual.FilePages,
	}
	return inv.dump(source, opts)
}

// findLog returns the log to dump: the directory given with -f, or the log of a stopped
// queue manager.
func (inv *invocation) findLog() (dir string, settings extents.Settings, code int) {
	m, code := inv.queueManager(inv.flags.value("m"), "AMQ7048", exitNameError) // AMQ7048: the name is not valid or not known
	if m == nil {
		return "", settings, inv.failDump(code, "")
	}
	if !inv.flags.has("f") {
		if m.State() == qmgr.Running {
			return "", settings, inv.failDump(exitRunning, "AMQ7005") // "The queue manager is running."
		}
		return m.LogDir(), m.LogSettings(), exitOK
	}
	dir, err := inv.diskName(inv.flags.value("f"))
	if err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return "", settings, inv.failDump(exitBadLogLocation, "")
	}
	return strings.TrimSuffix(dir, "/"+extents.ActiveName), m.LogSettings(), exitOK
}

// failDump prints the messages of a failed dump and returns code. These are the start
// message (AMQ7701), the message with the given ID unless id is empty, and the failure
// message (AMQ7716).
func (inv *invocation) failDump(code int, id string) int {
	inv.printLine("%s", amqerr.Format(inv.level, "AMQ7701", amqerr.Inserts{}))
	if id != "" {
		inv.fail(code, id, amqerr.Inserts{})
	}
	inv.printLine("%s", amqerr.Format(inv.level, "AMQ7716", amqerr.Inserts{}))
	return code
}

// dump writes the dump to standard output and returns the exit code.
func (inv *invocation) dump(source dmpmqlog.Source, opts dmpmqlog.Options) int {
	err := dmpmqlog.Dump(inv.ctx, &inv.stdout, source, opts)
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, dmpmqlog.ErrOptions), errors.Is(err, dmpmqlog.ErrCircular), errors.Is(err, dmpmqlog.ErrExtent), errors.Is(err, dmpmqlog.ErrStart):
		fmt.Fprintln(&inv.stderr, err)
		return exitBadArguments
	}
	fmt.Fprintln(&inv.stderr, err)
	return exitUnexpected
}
