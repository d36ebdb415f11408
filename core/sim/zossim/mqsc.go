package zossim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/internal/zosoutput"
)

var structureKeywords = []string{
	"CFLEVEL", "RECOVER", "RECAUTO", "CFCONLOS", "OFFLOAD", "DSGROUP", "DSBLOCK", "DSBUFS", "DSEXPAND",
	"OFFLD1SZ", "OFFLD1TH", "OFFLD2SZ", "OFFLD2TH", "OFFLD3SZ", "OFFLD3TH",
}

// commands holds the supported commands other than DISPLAY; for that, see [member.display].
var commands = mqscsim.Table[*member]{
	"ARCHIVE LOG":      {Module: "CSQJC005", Run: (*member).archiveLogCommand},
	"SET ARCHIVE":      {Module: "CSQJC001", Run: (*member).setArchive, ScopeAll: true, Keywords: archiveKeywords},
	"START QMGR":       {Module: "CSQYASCP", Run: (*member).startQueueManager},
	"STOP QMGR":        {Module: "CSQYSCMD", Run: (*member).stopQueueManager, Keywords: []string{"MODE"}},
	"ALTER QMGR":       {Module: "CSQMAMMS", Run: (*member).alterQueueManager, ScopeAll: true, Keywords: []string{"IGQ", "SQQMNAME", "CFCONLOS"}},
	"SUSPEND QMGR":     {Module: "CSQJC00A", Run: (*member).suspendLog, Keywords: []string{"LOG"}},
	"RESUME QMGR":      {Module: "CSQJC00A", Run: (*member).suspendLog, Keywords: []string{"LOG"}},
	"DEFINE QLOCAL":    {Module: "CSQMAQLC", Run: (*member).defineLocalQueue, Keywords: []string{"QSGDISP", "CFSTRUCT", "MAXDEPTH"}},
	"ALTER QLOCAL":     {Module: "CSQMAQLC", Run: (*member).alterLocalQueue, Keywords: []string{"QSGDISP", "MAXDEPTH"}},
	"DEFINE CFSTRUCT":  {Module: "CSQMACFS", Run: (*member).defineStructure, GroupOnly: true, Keywords: structureKeywords},
	"ALTER CFSTRUCT":   {Module: "CSQMACFS", Run: (*member).alterStructure, GroupOnly: true, Keywords: structureKeywords},
	"BACKUP CFSTRUCT":  {Module: "CSQELRBK", Run: (*member).backupStructures, GroupOnly: true, Keywords: []string{"EXCLINT"}},
	"RECOVER CFSTRUCT": {Module: "CSQERCFS", Run: (*member).recoverCommand, GroupOnly: true, Keywords: []string{"TYPE"}},
	"RESET CFSTRUCT":   {Module: "CSQERCFS", Run: (*member).resetStructure, GroupOnly: true, Keywords: []string{"ACTION"}},
	"ALTER SMDS":       {Module: "CSQMASMD", Run: (*member).alterSMDS, GroupOnly: true, Keywords: []string{"CFSTRUCT", "DSBUFS", "DSEXPAND"}},
	"RESET SMDS":       {Module: "CSQMRSMD", Run: (*member).resetSMDS, GroupOnly: true, Keywords: []string{"CFSTRUCT", "ACCESS", "STATUS"}},
	"START SMDSCONN":   {Module: "CSQMSSMD", Run: (*member).setSMDSConnection, GroupOnly: true, ScopeAll: true, Keywords: []string{"CFSTRUCT"}},
	"STOP SMDSCONN":    {Module: "CSQMSSMD", Run: (*member).setSMDSConnection, GroupOnly: true, ScopeAll: true, Keywords: []string{"CFSTRUCT"}},
}

// facilityCommands replace SUSPEND QMGR and RESUME QMGR if FACILITY is given instead of LOG.
var facilityCommands = mqscsim.Table[*member]{
	"SUSPEND QMGR": {Module: "CSQMCCLU", Run: (*member).suspendDB2, GroupOnly: true, Keywords: []string{"FACILITY"}},
	"RESUME QMGR":  {Module: "CSQMCCLU", Run: (*member).suspendDB2, GroupOnly: true, Keywords: []string{"FACILITY"}},
}

// Commands returns the verb and object type of each supported command other than
// DISPLAY, sorted.
func Commands() []string { return commands.Names() }

// Result is the outcome of an MQSC command.
type Result struct {
	Lines []string
	OK    bool
}

// MQSC issues an MQSC command on the named member, or on any active member if name is
// the name of the group. The result includes the console messages that the command
// caused. Result.OK is false if the command was rejected, or if it started a recovery
// that failed. The error wraps [engine.ErrStopped] if no such member is active.
func (g *Group) MQSC(name, text string) (Result, error) {
	const console = true
	return g.mqsc(name, text, console)
}

// sendToCommandServer runs an MQSC command as a remote administration tool would.
func (g *Group) sendToCommandServer(name, text string) (Result, error) {
	const console = false
	return g.mqsc(name, text, console)
}

// mqsc runs a command. If console is true, it behaves as if entered at the z/OS console,
// otherwise as if sent to the command server.
func (g *Group) mqsc(name, text string, console bool) (Result, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	cmd, parseErr := classify.ParseMQSC(text)
	m := g.member(name)
	if m == nil && name == g.Spec.Name {
		m = g.anyMember()
	}
	// An inactive member accepts only START QMGR, and only from the console.
	if isStart := console && cmd.Verb == "START" && cmd.Object() == "QMGR"; m == nil || !m.active() && !isStart {
		return Result{}, fmt.Errorf("%s: %w", name, engine.ErrStopped)
	}
	if parseErr != nil {
		return m.refuse(cmd, mqscsim.Errorf("CSQ9004E", "Command is not specified correctly: %v", parseErr), console), nil
	}
	if cmd.Verb == "DISPLAY" {
		return m.route(cmd, console)
	}
	if !g.resumed {
		return Result{}, ErrSuspended // the group is not open for changes; see Resume
	}
	// While the command runs, g.console collects the console messages that it causes.
	g.console = []string{}
	g.recoveryFailed = false
	defer func() { g.console = nil }()
	result, err := m.route(cmd, console)
	if console {
		result.Lines = append(result.Lines, g.console...)
		result.OK = result.OK && !g.recoveryFailed
	}
	return result, errors.Join(err, g.save())
}

// refuse returns the result of a command that was rejected before it reached its handler.
func (m *member) refuse(cmd mqsc.Command, err *mqscsim.Error, console bool) Result {
	return Result{Lines: zosoutput.Direct(zosoutput.Rejected(m.Name, m.prefix(), zosoutput.ParserModule, cmd, err), console)}
}

// route runs a command on the members that its CMDSCOPE selects.
func (m *member) route(cmd mqsc.Command, console bool) (Result, error) {
	scope, targets, rejected := m.commandScope(&cmd)
	if rejected != nil {
		return m.refuse(cmd, rejected, console), nil
	}
	run := (*member).execute
	if cmd.Verb == "DISPLAY" {
		snapshot := m.group.snapshot()
		run = func(target *member, cmd mqsc.Command) (zosoutput.Reply, error) { return target.display(snapshot, cmd) }
	}
	result := Result{OK: true}
	var replies []zosoutput.Reply
	for _, target := range targets {
		reply, err := run(target, cmd)
		if err != nil {
			return Result{}, err
		}
		replies = append(replies, reply)
		result.OK = result.OK && reply.OK
	}
	if scope == "" {
		result.Lines = zosoutput.Direct(replies[0], console)
	} else {
		result.Lines = zosoutput.Routed(m.prefix(), cmd, scope, replies, console)
	}
	return result, nil
}

// commandScope removes the CMDSCOPE keyword from cmd. It returns the keyword's value and
// the members on which the command must run. The scope is "" if the command runs on m
// without being routed.
func (m *member) commandScope(cmd *mqsc.Command) (scope string, targets []*member, _ *mqscsim.Error) {
	g := m.group
	// Params[0] is the command's object, such as CFSTRUCT(APP1), so it cannot be the
	// keyword.
	if i := slices.IndexFunc(cmd.Params, func(p mqsc.Param) bool { return p.Keyword == "CMDSCOPE" }); i > 0 {
		scope = strings.TrimSpace(strings.Join(cmd.Params[i].Values, ","))
		cmd.Params = slices.Delete(cmd.Params, i, i+1)
	}
	switch target := g.member(scope); {
	case scope == "" || scope == m.Name && !g.Spec.IsGroup():
		return "", []*member{m}, nil
	case !g.Spec.IsGroup():
		return "", nil, zosoutput.ErrNotInGroup
	case scope == "*" && (cmd.Verb == "DISPLAY" || commands[cmd.Verb+" "+cmd.Object()].ScopeAll):
		return scope, slices.DeleteFunc(slices.Clone(g.Members), func(m *member) bool { return !m.active() }), nil
	case scope == "*":
		return "", nil, mqscsim.BadValue("CMDSCOPE", scope)
	case target == nil || !target.active() || !m.active():
		return "", nil, mqscsim.Errorf("CSQN135E", "Queue manager %s not active in queue sharing group", scope)
	default:
		return scope, []*member{target}, nil
	}
}

// execute runs a command that is not a DISPLAY.
func (m *member) execute(cmd mqsc.Command) (zosoutput.Reply, error) {
	table := commands
	c := &mqscsim.Call{Command: cmd}
	if _, known := facilityCommands[c.Key()]; known && c.Has("FACILITY") {
		table = facilityCommands
	}
	reply, err := zosoutput.Run(table, m, c, m.Name, m.prefix(), m.group.Spec.IsGroup())
	if errors.Is(err, ErrLogSuspended) {
		suspended := mqscsim.Errorf("CSQJ372I", "UPDATE ACTIVITY IS SUSPENDED; issue RESUME QMGR LOG first")
		return zosoutput.Rejected(m.Name, m.prefix(), table[c.Key()].Module, cmd, suspended), nil
	}
	return reply, err
}

var errNoDB2 = mqscsim.Errorf("CSQM090E", "FAILURE REASON CODE X'%s': Db2 is not available", reasonNoDB2)

// addReply adds a message to the reply to a command.
func (m *member) addReply(c *mqscsim.Call, id, text string, args ...any) {
	c.Print(id + " " + m.prefix() + " " + fmt.Sprintf(text, args...))
}
