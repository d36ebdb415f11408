package multi

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/dmpmqlog"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

var mqscCommands = map[string]command{
	"runmqsc": {
		usage: "runmqsc [-e] [-v] [-f File] [QMgrName]", supported: []string{"e", "v", "f="}, usageCode: runmqsc.ExitNotRun, run: runScript,
		// Remote queue managers, client connections and user IDs.
		unsupported: []string{"n", "c", "x", "w=", "m=", "u=", "r="},
	},
	"dmpmqcfg": {
		usage:     "dmpmqcfg [-m QMgrName] [-n Name] [-t Type] [-x Export] [-o mqsc | 1line | 2line] [-a] [-z]",
		supported: []string{"m=", "n=", "t=", "x=", "o=", "a", "z"},
		usageCode: exitBadArguments, run: dmpmqcfg,
		unsupported: []string{"c", "d=", "r=", "s=", "u=", "w="},
	},
	"dmpmqlog": {
		usage:     "dmpmqlog [-b | -s StartLSN | -n ExtentNumber] [-e EndLSN] [-f LogFilePath] [-m QMgrName]",
		supported: []string{"b", "s=", "n=", "e=", "f=", "m="},
		usageCode: exitBadArguments, run: dumpLog,
	},
}

// runScript implements runmqsc. It reads MQSC commands from standard input or from a file
// on the host.
func runScript(c *invocation) int {
	name, ok := c.optionalOperand()
	if !ok {
		return c.usageError("runmqsc accepts one queue manager name")
	}
	script := c.stdin
	if c.flags.has("f") {
		file, err := c.diskName(c.flags.value("f"))
		if err == nil {
			script, err = fsys.ReadAll(c.disk, file)
		}
		if err != nil {
			fmt.Fprintln(&c.stderr, err)
			return runmqsc.ExitNotRun
		}
	}
	if name == "" {
		m, _ := c.queueManager("", "AMQ8118", runmqsc.ExitNotRun)
		if m == nil {
			return runmqsc.ExitNotRun
		}
		name = m.Name()
	}
	var manager runmqsc.Manager
	if m := c.Manager(name); m != nil {
		manager = m
	}
	opts := runmqsc.Options{NoEcho: c.flags.has("e"), Verify: c.flags.has("v")}
	out, code := opts.Run(c.ctx, manager, name, script)
	c.stdout.Write(out)
	return code
}

// dumpLog implements dmpmqlog. The queue manager must be stopped, or part of its log
// would not be on disk.
func dumpLog(c *invocation) int {
	opts := dmpmqlog.Options{
		Base: c.flags.has("b"), Extent: c.flags.value("n"), Zone: c.opts.Now().Location(), Data: true,
		FormatMessage: func(id string) string { return amqerr.Format(c.level, id, amqerr.Inserts{}) + "\n" },
	}
	var err error
	for flag, field := range map[string]*wal.LSN{"s": &opts.Start, "e": &opts.End} {
		if err == nil && c.flags.has(flag) {
			*field, err = logformat.ParseLSN(c.flags.value(flag))
		}
	}
	switch {
	case err != nil:
		return c.usageError("%v", err)
	case len(c.operands) > 0 || len(c.flags.present("b", "s", "n")) > 1:
		return c.usageError("dmpmqlog accepts only one of -b, -s and -n")
	}
	dir, settings, code := c.findLog()
	if code != exitOK {
		return code
	}
	log, err := extents.Open(fsys.ReadOnly(c.disk), dir, settings)
	if err != nil {
		fmt.Fprintln(&c.stderr, err)
		return c.failDump(exitLogNotAvailable, "AMQ7017")
	}
	set := log.Settings()
	restart, _ := log.RecoveryPoints()
	source := dmpmqlog.Source{
		Segments: log.Segments(), Open: log.Open, Head: restart, Circular: set.Kind == extents.Circular,
		Primary: set.Primary, Secondary: set.Secondary, FilePages: set.FilePages,
	}
	return c.dump(source, opts)
}

// findLog returns the log to dump: the directory given with -f, or the log of a stopped
// queue manager.
func (i *invocation) findLog() (dir string, settings extents.Settings, code int) {
	m, code := i.queueManager(i.flags.value("m"), "AMQ7048", exitNameError)
	if m == nil {
		return "", settings, i.failDump(code, "")
	}
	if !i.flags.has("f") {
		if m.State() == qmgr.Running {
			return "", settings, i.failDump(exitRunning, "AMQ7005")
		}
		return m.LogDir(), m.LogSettings(), exitOK
	}
	dir, err := i.diskName(i.flags.value("f"))
	if err != nil {
		fmt.Fprintln(&i.stderr, err)
		return "", settings, i.failDump(exitBadLogLocation, "")
	}
	return strings.TrimSuffix(dir, "/"+extents.ActiveName), m.LogSettings(), exitOK
}

// failDump prints the messages of a failed dump and returns code.
func (i *invocation) failDump(code int, id string) int {
	i.printLine("%s", amqerr.Format(i.level, "AMQ7701", amqerr.Inserts{}))
	if id != "" {
		i.fail(code, id, amqerr.Inserts{})
	}
	i.printLine("%s", amqerr.Format(i.level, "AMQ7716", amqerr.Inserts{}))
	return code
}

func (i *invocation) dump(source dmpmqlog.Source, opts dmpmqlog.Options) int {
	var w io.Writer = &i.stdout
	err := dmpmqlog.Dump(i.ctx, w, source, opts)
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, dmpmqlog.ErrOptions), errors.Is(err, dmpmqlog.ErrCircular), errors.Is(err, dmpmqlog.ErrExtent), errors.Is(err, dmpmqlog.ErrStart):
		fmt.Fprintln(&i.stderr, err)
		return exitBadArguments
	}
	fmt.Fprintln(&i.stderr, err)
	return exitUnexpected
}
