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

// queueManagerFields are the fields of dspmq -o, in output order.
var queueManagerFields = []struct {
	selectors []string
	text      func(c *invocation, m *qmgr.Manager, defaultName string) string
}{
	{[]string{"status", "all"}, func(c *invocation, m *qmgr.Manager, _ string) string { return "STATUS(" + c.displayState(m) + ")" }},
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
	{[]string{"installation", "all"}, func(c *invocation, _ *qmgr.Manager, _ string) string {
		return fmt.Sprintf("INSTNAME(%s) INSTPATH(%s) INSTVER(%s)", installation, c.installationPath(), c.level)
	}},
}

func (h *Host) installationPath() string { return h.absPath("opt/mqm") }

// dspmq shows queue managers and their status.
func dspmq(c *invocation) int {
	if len(c.operands) > 0 {
		return c.usageError("dspmq accepts no operands; name the queue manager with -m")
	}
	selectors := c.flags["o"]
	for _, w := range selectors {
		if !slices.Contains([]string{"all", "default", "installation", "standby", "status"}, strings.ToLower(w)) {
			return c.usageError("invalid -o %s", w)
		}
	}
	if len(selectors) == 0 || c.flags.has("s") {
		selectors = append(slices.Clone(selectors), "status")
	}
	if c.flags.has("m") && c.findUnreadable(c.flags.value("m")) != nil {
		c.printUnavailable(c.flags.value("m"))
		return exitOK
	}
	shown := c.Managers()
	if c.flags.has("m") {
		m, code := c.queueManager(c.flags.value("m"), "AMQ7048", exitNameError)
		if m == nil {
			return code
		}
		shown = []*qmgr.Manager{m}
	}
	ini, err := c.readIni()
	if err != nil {
		fmt.Fprintln(&c.stderr, err)
		return exitUnexpected
	}
	for _, m := range shown {
		if c.flags.has("a") && m.State() != qmgr.Running {
			continue // -a shows only active queue managers
		}
		var fields []string
		for _, f := range queueManagerFields {
			if slices.ContainsFunc(selectors, func(w string) bool { return slices.Contains(f.selectors, strings.ToLower(w)) }) {
				fields = append(fields, f.text(c, m, ini.defaultManager()))
			}
		}
		c.printLine("%-58s%s", "QMNAME("+m.Name()+") ", strings.Join(fields, " "))
		if c.flags.has("x") && m.State() == qmgr.Running {
			c.printLine("    INSTANCE(%s) MODE(Active)", c.Name())
		}
	}
	if !c.flags.has("m") && !c.flags.has("a") {
		for _, unreadable := range c.unreadable {
			c.printUnavailable(unreadable.name)
		}
	}
	return exitOK
}

func (i *invocation) printUnavailable(name string) {
	i.printLine("%-58sSTATUS(Status not available)", "QMNAME("+name+") ")
}

// dspmqinf shows a queue manager's mqs.ini entry, as a stanza or as an addmqinf command.
func dspmqinf(c *invocation) int {
	name, ok := c.optionalOperand()
	format := c.flags.value("o")
	kind := c.flags.value("s")
	if !ok || name == "" || format != "" && format != "stanza" && format != "command" || kind != "" && !strings.EqualFold(kind, "QueueManager") {
		return c.usageError("dspmqinf requires a queue manager name and accepts -o stanza or -o command")
	}
	m, code := c.queueManager(name, "AMQ7048", exitNameError)
	if m == nil {
		return code
	}
	stanza := c.formatStanza(m)
	if format != "command" {
		fmt.Fprint(&c.stdout, stanza)
		return exitOK
	}
	cmdline := "addmqinf -s QueueManager"
	for line := range strings.Lines(stanza) {
		line = strings.TrimSpace(line)
		if strings.Contains(line, "=") && !strings.HasPrefix(line, "InstallationName=") {
			cmdline += " -v " + line
		}
	}
	c.printLine("%s", cmdline)
	return exitOK
}

// versionFields are the fields of dspmqver. Field i is selected by bit i of -f. The list
// and its order are unverified.
var versionFields = []struct {
	name  string
	value func(*invocation) string
}{
	{"Name", func(c *invocation) string { return c.product() }},
	{"Version", func(c *invocation) string { return c.level.String() }},
	{"Level", func(c *invocation) string {
		return fmt.Sprintf("p%d%02d-000-SIM", c.level.Version, c.level.Release*10+c.level.Modification)
	}},
	{"BuildType", func(*invocation) string { return "SIM - (Simulation)" }},
	{"Platform", func(c *invocation) string { return c.product() + " for Linux (x86-64 platform)" }},
	{"Mode", func(*invocation) string { return "64-bit" }},
	{"O/S", func(*invocation) string { return "Linux (simulated)" }},
	{"InstName", func(*invocation) string { return installation }},
	{"InstDesc", func(*invocation) string { return "" }},
	{"Primary", func(*invocation) string { return "Yes" }},
	{"InstPath", func(c *invocation) string { return c.installationPath() }},
	{"DataPath", func(c *invocation) string { return c.DataRoot() }},
	{"MaxCmdLevel", func(c *invocation) string { return strconv.Itoa(c.level.CommandLevel()) }},
}

// dspmqver shows the installation.
func dspmqver(c *invocation) int {
	mask := 1<<len(versionFields) - 1
	if text := c.flags.value("f"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > mask {
			return c.usageError("invalid -f %s: must be a sum of field numbers", text)
		}
		mask = n
	}
	for i, f := range versionFields {
		switch {
		case mask&(1<<i) == 0:
		case c.flags.has("b"):
			c.printLine("%s", f.value(c))
		default:
			c.printLine("%-13s%s", f.name+":", f.value(c))
		}
	}
	return exitOK
}

// dspmqfls shows the files of objects. It also works on a stopped queue manager, so that
// the file of a damaged object can be found and deleted.
func dspmqfls(c *invocation) int {
	name, ok := c.optionalOperand()
	if !ok || name == "" {
		return c.usageError("dspmqfls requires one object name")
	}
	m, code := c.queueManager(c.flags.value("m"), "AMQ7048", exitNameError)
	if m == nil {
		return code
	}
	kind := c.flags.value("t")
	if kind == "" {
		kind = "all"
	}
	found, err := m.ObjectFiles(qmgr.Selection{Type: kind, Name: name})
	if err != nil {
		return c.usageError("%v", err)
	}
	if len(found) == 0 {
		return c.fail(exitNothingProcessed, "AMQ7085", amqerr.Inserts{C1: name, C2: kind})
	}
	c.printLine("\n%s Display MQ Files\n", c.product())
	for _, f := range found {
		c.printLine("%-11s%s", strings.ToUpper(objects.TypeName(f.Ref.Kind)), f.Ref.Name)
		c.printLine("           %s\n", c.absPath(path.Join(m.DataDir(), f.Name)))
	}
	return exitOK
}
