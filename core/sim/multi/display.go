package multi

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// displayCommands are the control commands that only display information. In their lists
// of flags, a trailing = means that the flag takes a value. See [command] for the fields.
var displayCommands = map[string]command{
	"dspmq": {
		usage:     "dspmq [-m QMgrName] [-o all | default | installation | standby | status] [-s] [-x] [-a] [-n]",
		supported: []string{"m=", "o=", "s", "x", "a"}, usageCode: exitBadArguments, run: dspmq,
		ignored: []string{"n"}, unsupported: []string{"c", "f", "w="},
	},
	"dspmqinf": {usage: "dspmqinf [-o stanza | command] [-s StanzaType] StanzaName", supported: []string{"o=", "s="}, usageCode: exitBadParameter, run: dspmqinf},
	"dspmqver": {
		usage: "dspmqver [-a] [-b] [-i] [-f Fields] [-v]", supported: []string{"f=", "b"}, usageCode: exitBadArguments, run: dspmqver,
		ignored: []string{"a", "i", "v"}, unsupported: []string{"p="},
	},
	"dspmqfls": {usage: "dspmqfls [-m QMgrName] [-t ObjType] GenericObjName", supported: []string{"m=", "t="}, usageCode: exitBadArguments, run: dspmqfls},
}

// displayState returns the status that dspmq shows for m.
func (h *Host) displayState(m *qmgr.Manager) string {
	if m.State() == qmgr.Running && slices.Contains(h.state.Quiescing, m.Name()) {
		return "Quiescing"
	}
	return string(m.State())
}

// queueManagerFields are the fields that dspmq can print, in output order. The selectors
// of a field are the values of the -o flag that request it.
var queueManagerFields = []struct {
	selectors []string
	text      func(inv *invocation, m *qmgr.Manager, defaultName string) string
}{
	{[]string{"status", "all"}, func(inv *invocation, m *qmgr.Manager, _ string) string { return "STATUS(" + inv.displayState(m) + ")" }},
	{[]string{"default", "all"}, func(_ *invocation, m *qmgr.Manager, defaultName string) string {
		if m.Name() == defaultName {
			return "DEFAULT(yes)"
		}
		return "DEFAULT(no)"
	}},
	{[]string{"standby", "all"}, func(_ *invocation, m *qmgr.Manager, _ string) string {
		if m.State() == qmgr.Running {
			return "STANDBY(Not permitted)"
		}
		return "STANDBY(Not applicable)"
	}},
	{[]string{"installation", "all"}, func(inv *invocation, _ *qmgr.Manager, _ string) string {
		return fmt.Sprintf("INSTNAME(%s) INSTPATH(%s) INSTVER(%s)", installation, inv.installationPath(), inv.level)
	}},
}

func (h *Host) installationPath() string { return h.absPath("opt/mqm") }

// dspmq shows queue managers and their status. -m selects one queue manager and -a only
// the running ones. -o selects the fields, -s adds the status and -x the active instance.
// A queue manager whose files cannot be read is shown with "Status not available".
func dspmq(inv *invocation) int {
	if len(inv.operands) > 0 {
		return inv.usageError("dspmq accepts no operands; name the queue manager with -m")
	}
	selectors := inv.flags["o"]
	for _, selector := range selectors {
		if !slices.Contains([]string{"all", "default", "installation", "standby", "status"}, strings.ToLower(selector)) {
			return inv.usageError("invalid -o %s", selector)
		}
	}
	if len(selectors) == 0 || inv.flags.has("s") {
		selectors = append(slices.Clone(selectors), "status")
	}
	if inv.flags.has("m") && inv.findUnreadable(inv.flags.value("m")) != nil {
		inv.printUnavailable(inv.flags.value("m"))
		return exitOK
	}
	shown := inv.Managers()
	if inv.flags.has("m") {
		m, code := inv.queueManager(inv.flags.value("m"), "AMQ7048", exitNameError)
		if m == nil {
			return code
		}
		shown = []*qmgr.Manager{m}
	}
	ini, err := inv.readIni()
	if err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return exitUnexpected
	}
	for _, m := range shown {
		if inv.flags.has("a") && m.State() != qmgr.Running {
			continue // -a shows only active queue managers
		}
		var fields []string
		for _, f := range queueManagerFields {
			if slices.ContainsFunc(selectors, func(selector string) bool { return slices.Contains(f.selectors, strings.ToLower(selector)) }) {
				fields = append(fields, f.text(inv, m, ini.defaultManager()))
			}
		}
		inv.printLine("%-58s%s", "QMNAME("+m.Name()+") ", strings.Join(fields, " "))
		if inv.flags.has("x") && m.State() == qmgr.Running {
			inv.printLine("    INSTANCE(%s) MODE(Active)", inv.Name())
		}
	}
	if !inv.flags.has("m") && !inv.flags.has("a") {
		for _, unreadable := range inv.unreadable {
			inv.printUnavailable(unreadable.name)
		}
	}
	return exitOK
}

func (inv *invocation) printUnavailable(name string) {
	inv.printLine("%-58sSTATUS(Status not available)", "QMNAME("+name+") ")
}

// dspmqinf shows a queue manager's mqs.ini entry, as a stanza or as an addmqinf command.
func dspmqinf(inv *invocation) int {
	name, ok := inv.optionalOperand()
	format := inv.flags.value("o")
	kind := inv.flags.value("s")
	if !ok || name == "" || format != "" && format != "stanza" && format != "command" || kind != "" && !strings.EqualFold(kind, "QueueManager") {
		return inv.usageError("dspmqinf requires a queue manager name and accepts -o stanza or -o command")
	}
	m, code := inv.queueManager(name, "AMQ7048", exitNameError)
	if m == nil {
		return code
	}
	stanza := inv.formatStanza(m)
	if format != "command" {
		fmt.Fprint(&inv.stdout, stanza)
		return exitOK
	}
	cmdline := "addmqinf -s QueueManager"
	for line := range strings.Lines(stanza) {
		line = strings.TrimSpace(line)
		if strings.Contains(line, "=") && !strings.HasPrefix(line, "InstallationName=") {
			cmdline += " -v " + line
		}
	}
	inv.printLine("%s", cmdline)
	return exitOK
}

// versionFields are the fields of dspmqver. Field i is selected by bit i of the value of
// -f. The list and its order have not been verified against a real IBM MQ installation.
var versionFields = []struct {
	name  string
	value func(*invocation) string
}{
	{"Name", func(inv *invocation) string { return inv.product() }},
	{"Version", func(inv *invocation) string { return inv.level.String() }},
	{"Level", func(inv *invocation) string {
		return fmt.Sprintf("p%d%02d-000-SIM", inv.level.Version, inv.level.Release*10+inv.level.Modification)
	}},
	{"BuildType", func(*invocation) string { return "SIM - (Simulation)" }},
	{"Platform", func(inv *invocation) string { return inv.product() + " for Linux (x86-64 platform)" }},
	{"Mode", func(*invocation) string { return "64-bit" }},
	{"O/S", func(*invocation) string { return "Linux (simulated)" }},
	{"InstName", func(*invocation) string { return installation }},
	{"InstDesc", func(*invocation) string { return "" }},
	{"Primary", func(*invocation) string { return "Yes" }},
	{"InstPath", func(inv *invocation) string { return inv.installationPath() }},
	{"DataPath", func(inv *invocation) string { return inv.DataRoot() }},
	{"MaxCmdLevel", func(inv *invocation) string { return strconv.Itoa(inv.level.CommandLevel()) }},
}

// dspmqver shows the version and other details of the IBM MQ installation. -f selects the
// fields (see versionFields), and -b omits their names.
func dspmqver(inv *invocation) int {
	mask := 1<<len(versionFields) - 1
	if text := inv.flags.value("f"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > mask {
			return inv.usageError("invalid -f %s: must be a sum of field numbers", text)
		}
		mask = n
	}
	for i, f := range versionFields {
		switch {
		case mask&(1<<i) == 0: // not selected
		case inv.flags.has("b"):
			inv.printLine("%s", f.value(inv))
		default:
			inv.printLine("%-13s%s", f.name+":", f.value(inv))
		}
	}
	return exitOK
}

// dspmqfls shows the files of objects. It also works on a stopped queue manager, so that
// the file of a damaged object can be found and deleted.
func dspmqfls(inv *invocation) int {
	name, ok := inv.optionalOperand()
	if !ok || name == "" {
		return inv.usageError("dspmqfls requires one object name")
	}
	m, code := inv.queueManager(inv.flags.value("m"), "AMQ7048", exitNameError)
	if m == nil {
		return code
	}
	kind := inv.flags.value("t")
	if kind == "" {
		kind = "all"
	}
	found, err := m.ObjectFiles(qmgr.Selection{Type: kind, Name: name})
	if err != nil {
		return inv.usageError("%v", err)
	}
	if len(found) == 0 {
		return inv.fail(exitNothingProcessed, "AMQ7085", amqerr.Inserts{C1: name, C2: kind})
	}
	inv.printLine("\n%s Display MQ Files\n", inv.product())
	for _, f := range found {
		inv.printLine("%-11s%s", strings.ToUpper(objects.TypeName(f.Ref.Kind)), f.Ref.Name)
		inv.printLine("           %s\n", inv.absPath(path.Join(m.DataDir(), f.Name)))
	}
	return exitOK
}
