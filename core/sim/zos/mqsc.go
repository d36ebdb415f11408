package zos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zos/output"
)

// This file parses MQSC commands, routes them to the members that their CMDSCOPE keyword
// selects, and validates their parameters. The handlers are in commands.go; DISPLAY
// commands are handled in display.go.

// command describes an MQSC command that changes something.
type command struct {
	// csect is the name of the IBM MQ module that appears in the command's messages.
	csect     string
	keywords  []string // the keywords that are allowed, apart from CMDSCOPE
	groupOnly bool     // the command is rejected on a stand-alone queue manager
	scopeAll  bool     // CMDSCOPE(*), which runs the command on all members, is allowed
	run       func(*call) error
}

var structureKeywords = []string{
	"CFLEVEL", "RECOVER", "RECAUTO", "CFCONLOS", "OFFLOAD", "DSGROUP", "DSBLOCK", "DSBUFS", "DSEXPAND",
	"OFFLD1SZ", "OFFLD1TH", "OFFLD2SZ", "OFFLD2TH", "OFFLD3SZ", "OFFLD3TH",
}

// commands holds the supported commands other than DISPLAY, by verb and object type.
var commands = map[string]command{
	"ARCHIVE LOG":      {csect: "CSQJC005", run: archiveLogCommand},
	"START QMGR":       {csect: "CSQYASCP", run: startQueueManager},
	"STOP QMGR":        {csect: "CSQYSCMD", run: stopQueueManager, keywords: []string{"MODE"}},
	"ALTER QMGR":       {csect: "CSQMAMMS", run: alterQueueManager, scopeAll: true, keywords: []string{"IGQ", "SQQMNAME", "CFCONLOS"}},
	"SUSPEND QMGR":     {csect: "CSQJC00A", run: suspendLog, keywords: []string{"LOG"}},
	"RESUME QMGR":      {csect: "CSQJC00A", run: suspendLog, keywords: []string{"LOG"}},
	"DEFINE QLOCAL":    {csect: "CSQMAQLC", run: defineLocalQueue, keywords: []string{"QSGDISP", "CFSTRUCT"}},
	"DEFINE CFSTRUCT":  {csect: "CSQMACFS", run: defineStructure, groupOnly: true, keywords: structureKeywords},
	"ALTER CFSTRUCT":   {csect: "CSQMACFS", run: alterStructure, groupOnly: true, keywords: structureKeywords},
	"BACKUP CFSTRUCT":  {csect: "CSQELRBK", run: backupStructures, groupOnly: true, keywords: []string{"EXCLINT"}},
	"RECOVER CFSTRUCT": {csect: "CSQERCFS", run: recoverStructures, groupOnly: true, keywords: []string{"TYPE"}},
	"RESET CFSTRUCT":   {csect: "CSQERCFS", run: resetStructure, groupOnly: true, keywords: []string{"ACTION"}},
	"ALTER SMDS":       {csect: "CSQMASMD", run: alterSMDS, groupOnly: true, keywords: []string{"CFSTRUCT", "DSBUFS", "DSEXPAND"}},
	"RESET SMDS":       {csect: "CSQMRSMD", run: resetSMDS, groupOnly: true, keywords: []string{"CFSTRUCT", "ACCESS", "STATUS"}},
	"START SMDSCONN":   {csect: "CSQMSSMD", run: setSMDSConnection, groupOnly: true, scopeAll: true, keywords: []string{"CFSTRUCT"}},
	"STOP SMDSCONN":    {csect: "CSQMSSMD", run: setSMDSConnection, groupOnly: true, scopeAll: true, keywords: []string{"CFSTRUCT"}},
}

// facilityCommand replaces SUSPEND QMGR and RESUME QMGR if FACILITY is given instead of LOG.
var facilityCommand = command{csect: "CSQMCCLU", run: suspendDB2, groupOnly: true, keywords: []string{"FACILITY"}}

// Commands returns the verb and object type of each supported command other than
// DISPLAY, sorted.
func Commands() []string { return slices.Sorted(maps.Keys(commands)) }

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
		lines := []string{fmt.Sprintf("CSQ9004E %s Command is not specified correctly: %v", m.prefix(), parseErr), output.Completion(m.prefix(), parserCsect, cmd, false)}
		return Result{Lines: output.Direct(m.reply(lines, false), console)}, nil
	}
	if cmd.Verb == "DISPLAY" {
		return m.route(cmd, console)
	}
	if !g.resumed {
		return Result{}, ErrSuspended // the group is not open for changes; see Resume
	}
	// While the command runs, g.console collects the console messages that it causes.
	g.console, g.recoveryFailed = []string{}, false
	defer func() { g.console = nil }()
	result, err := m.route(cmd, console)
	if console {
		result.Lines, result.OK = append(result.Lines, g.console...), result.OK && !g.recoveryFailed
	}
	return result, errors.Join(err, g.save())
}

func (m *member) reply(lines []string, ok bool) output.Reply {
	return output.Reply{Member: m.Name, Prefix: m.prefix(), Lines: lines, OK: ok}
}

// route runs a command on the members that its CMDSCOPE selects.
func (m *member) route(cmd mqsc.Command, console bool) (Result, error) {
	scope, targets, rejected := m.commandScope(&cmd)
	if rejected != nil {
		return Result{Lines: output.Direct(m.rejectionReply(cmd, parserCsect, rejected), console)}, nil
	}
	run := (*member).execute
	if cmd.Verb == "DISPLAY" {
		snapshot := m.group.snapshot()
		run = func(target *member, cmd mqsc.Command) (output.Reply, error) {
			reply := target.display(snapshot, cmd)
			if !reply.OK {
				return reply, nil
			}
			report, err := target.db2Report(cmd)
			reply.Lines = slices.Insert(reply.Lines, len(reply.Lines)-1, report...) // before the completion message
			return reply, err
		}
	}
	result := Result{OK: true}
	var replies []output.Reply
	for _, target := range targets {
		reply, err := run(target, cmd)
		if err != nil {
			return Result{}, err
		}
		replies, result.OK = append(replies, reply), result.OK && reply.OK
	}
	if scope == "" {
		result.Lines = output.Direct(replies[0], console)
	} else {
		result.Lines = output.Routed(m.prefix(), cmd, scope, replies, console)
	}
	return result, nil
}

// commandScope removes the CMDSCOPE keyword from cmd. It returns the keyword's value and
// the members on which the command must run. The scope is "" if the command runs on m
// without being routed.
func (m *member) commandScope(cmd *mqsc.Command) (scope string, targets []*member, _ *rejection) {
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
		return "", nil, errNotInGroup
	case scope == "*" && (cmd.Verb == "DISPLAY" || commands[cmd.Verb+" "+cmd.Object()].scopeAll):
		return scope, slices.DeleteFunc(slices.Clone(g.Members), func(m *member) bool { return !m.active() }), nil
	case scope == "*":
		return "", nil, badValue("CMDSCOPE", scope)
	case target == nil || !target.active() || !m.active():
		return "", nil, reject("CSQN135E", "Queue manager %s not active in queue sharing group", scope)
	default:
		return scope, []*member{target}, nil
	}
}

// parserCsect is the name of the IBM MQ module that parses commands and reports syntax
// errors.
const parserCsect = "CSQ9SCND"

// execute runs a command that is not a DISPLAY.
func (m *member) execute(cmd mqsc.Command) (output.Reply, error) {
	spec, known := commands[cmd.Verb+" "+cmd.Object()]
	if _, hasFacility := cmd.Get("FACILITY"); hasFacility && (cmd.Verb == "SUSPEND" || cmd.Verb == "RESUME") {
		spec = facilityCommand
	}
	switch {
	case !known:
		rejected := reject("CSQ9001E", "'%s' is invalid: the simulator does not support this command", strings.TrimSpace(cmd.Verb+" "+cmd.Object()))
		return m.rejectionReply(cmd, parserCsect, rejected), nil
	case spec.groupOnly && !m.group.Spec.IsGroup():
		return m.rejectionReply(cmd, spec.csect, errNotInGroup), nil
	}
	if lines := output.CheckKeywords(m.prefix(), cmd, spec.keywords...); lines != nil {
		return m.reply(lines, false), nil
	}
	c := &call{member: m, cmd: cmd}
	var rejected *rejection
	switch err := spec.run(c); {
	case errors.As(err, &rejected):
		return m.rejectionReply(cmd, spec.csect, rejected), nil
	case errors.Is(err, ErrLogSuspended):
		return m.rejectionReply(cmd, spec.csect, reject("CSQJ372I", "UPDATE ACTIVITY IS SUSPENDED; issue RESUME QMGR LOG first")), nil
	case err != nil:
		return output.Reply{}, err
	}
	return m.reply(append(c.lines, output.Completion(m.prefix(), spec.csect, cmd, true)), true), nil
}

// rejection is the MQ message of a command that failed without changing anything.
type rejection struct{ id, text string }

func (r *rejection) Error() string { return r.id + " " + r.text }

func reject(id, format string, args ...any) *rejection {
	return &rejection{id, fmt.Sprintf(format, args...)}
}

var (
	errNotInGroup = reject("CSQN136E", "Not in queue sharing group")
	errNoDB2      = reject("CSQM090E", "FAILURE REASON CODE X'%s': Db2 is not available", reasonNoDB2)
)

func badValue(keyword, value string) *rejection {
	return reject("CSQ9015E", "Parameter '%s' is unacceptable for '%s'", value, keyword)
}

// rejectionReply formats the reply to a rejected command. Messages whose IDs start with
// CSQ9 come from the command parser, so they name its module instead of csect.
func (m *member) rejectionReply(cmd mqsc.Command, csect string, r *rejection) output.Reply {
	if strings.HasPrefix(r.id, "CSQ9") {
		csect = parserCsect
	}
	return m.reply([]string{r.id + " " + m.prefix() + " " + r.text, output.Completion(m.prefix(), csect, cmd, false)}, false)
}

// call is one execution of a command on one member. The methods that read its parameters
// record the first invalid parameter in err. A handler checks err before it changes
// anything.
type call struct {
	*member
	cmd   mqsc.Command
	lines []string // the reply, without its completion message
	err   error
}

func (c *call) fail(r *rejection) {
	if c.err == nil {
		c.err = r
	}
}

func (c *call) addReply(id, format string, args ...any) {
	c.lines = append(c.lines, id+" "+c.prefix()+" "+fmt.Sprintf(format, args...))
}

func (c *call) has(keyword string) bool {
	_, given := c.cmd.Get(keyword)
	return given
}

// value returns the single value of a keyword, or "" if it is absent.
func (c *call) value(keyword string) string {
	switch values, given := c.cmd.Get(keyword); {
	case !given:
	case len(values) == 0 || values[0] == "":
		c.fail(reject("CSQ9010E", "Required parameter for '%s' not specified", keyword))
	case len(values) > 1:
		c.fail(reject("CSQ9014E", "More than 1 parameter(s) for '%s'", keyword))
	default:
		return values[0]
	}
	return ""
}

// required is like value, but records an error if the keyword is absent.
func (c *call) required(keyword string) string {
	if !c.has(keyword) {
		c.fail(reject("CSQ9009E", "'%s' not specified", keyword))
	}
	return c.value(keyword)
}

// requireNoName checks that the command's object has no name in parentheses: ARCHIVE LOG
// is valid, ARCHIVE LOG(X) is not.
func (c *call) requireNoName() {
	if c.cmd.Params[0].Values != nil {
		c.fail(reject("CSQ9011E", "Parameter(s) not allowed for '%s'", c.cmd.Object()))
	}
}

// choice returns the value of a keyword, which must be one of choices, or fallback if the
// keyword is absent.
func (c *call) choice(keyword, fallback string, choices ...string) string {
	value := c.value(keyword)
	if value == "" {
		return fallback
	}
	if !slices.Contains(choices, value) {
		c.fail(badValue(keyword, value))
	}
	return value
}

// flag returns the value of a YES or NO keyword, or fallback if the keyword is absent.
func (c *call) flag(keyword string, fallback bool) bool {
	return c.choice(keyword, flagOf(fallback).String(), "YES", "NO") == "YES"
}

// number returns the value of a keyword, which must be from low to high, or fallback if
// the keyword is absent.
func (c *call) number(keyword string, fallback, low, high int) int {
	value := c.value(keyword)
	if value == "" {
		return fallback
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < low || n > high {
		c.fail(badValue(keyword, value))
	}
	return n
}

// size returns the value of a keyword, such as 32K or 1M, in bytes, or fallback if the
// keyword is absent.
func (c *call) size(keyword string, fallback int64, valid func(int64) bool) int64 {
	value := c.value(keyword)
	if value == "" {
		return fallback
	}
	digits, suffix := value[:len(value)-1], value[len(value)-1]
	n, err := strconv.ParseInt(digits, 10, 16)
	unit := map[byte]int64{'K': 1 << 10, 'M': 1 << 20}[suffix]
	if err != nil || n < 0 || unit == 0 || !valid(n*unit) {
		c.fail(badValue(keyword, value))
	}
	return n * unit
}
