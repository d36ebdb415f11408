package multi

import (
	"fmt"

	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
	"github.com/mqhk/mqhk/internal/fsys"
)

// mqscCommands are runmqsc, which runs commands in MQSC (IBM MQ's administration
// language), and dmpmqcfg, which prints the configuration as MQSC. Flags are listed
// without the dash, and "f=" means that -f takes a value.
var mqscCommands = map[string]command{
	"runmqsc": {
		usage: "runmqsc [-e] [-v] [-f File] [QMgrName]", supported: []string{"e", "v", "f="}, usageCode: runmqsc.ExitNotRun, run: runScript,
		// These flags are for remote queue managers, client connections and user IDs.
		unsupported: []string{"n", "c", "x", "w=", "m=", "u=", "r="},
	},
	"dmpmqcfg": {
		usage:     "dmpmqcfg [-m QMgrName] [-n Name] [-t Type] [-x Export] [-o mqsc | 1line | 2line] [-a] [-z]",
		supported: []string{"m=", "n=", "t=", "x=", "o=", "a", "z"},
		usageCode: exitBadArguments, run: dmpmqcfg,
		unsupported: []string{"c", "d=", "r=", "s=", "u=", "w="},
	},
}

// runScript implements runmqsc. It reads MQSC commands from standard input or from a file
// on the host.
func runScript(inv *invocation) int {
	name, ok := inv.optionalOperand()
	if !ok {
		return inv.usageError("runmqsc accepts one queue manager name")
	}
	script := inv.stdin
	if inv.flags.has("f") {
		file, err := inv.diskName(inv.flags.value("f"))
		if err == nil {
			script, err = fsys.ReadAll(inv.disk, file)
		}
		if err != nil {
			fmt.Fprintln(&inv.stderr, err)
			return runmqsc.ExitNotRun
		}
	}
	// Without a name, use the default queue manager. AMQ8118 says that it does not exist.
	if name == "" {
		m, _ := inv.queueManager("", "AMQ8118", runmqsc.ExitNotRun)
		if m == nil {
			return runmqsc.ExitNotRun
		}
		name = m.Name()
	}
	// The interface must stay nil, not hold a nil pointer, if the queue manager does not
	// exist.
	var manager runmqsc.Manager
	if m := inv.Manager(name); m != nil {
		manager = m
	}
	opts := runmqsc.Options{NoEcho: inv.flags.has("e"), Verify: inv.flags.has("v")}
	out, code := opts.Run(inv.ctx, manager, name, script)
	inv.stdout.Write(out)
	return code
}
