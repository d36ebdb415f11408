package fakemq

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// The exit codes of runmqsc.
const (
	exitSuccess       = 0
	exitCommandFailed = 10
	exitNotRun        = 20
)

// runmqsc runs the MQSC commands on standard input and prints responses in runmqsc's
// format.
func runmqsc(c *call) int {
	// The callback sets code instead of returning it, so that every failure of
	// withManager results in exitNotRun.
	code := exitNotRun
	c.withManager(func(_ *state, m *Manager) int {
		fmt.Fprintln(c.stdout, "5724-H72 (C) Copyright IBM Corp. 1994, 2024.")
		if m.Ended {
			fmt.Fprintln(c.stdout, m.message("AMQ8146E", "IBM MQ queue manager not available."))
			return 0
		}
		code = m.runScript(c.stdin, c.stdout)
		return 0
	})
	return code
}

// message formats an MQ message. Old versions of MQ omit the severity letter at the end
// of the message ID.
func (m *Manager) message(id, text string) string {
	if m.IsOldVersion {
		id = id[:len("AMQ0000")]
	}
	return id + ": " + text
}

// runScript runs the MQSC commands read from in, and returns the exit code.
func (m *Manager) runScript(in io.Reader, out io.Writer) int {
	fmt.Fprintf(out, "Starting MQSC for queue manager %s.\n\n\n", m.Name)
	commandsRead := 0
	failed := 0
	for lines := bufio.NewScanner(in); lines.Scan(); {
		text := lines.Text()
		commandsRead++
		fmt.Fprintf(out, "%6d : %s\n", commandsRead, text)
		if strings.TrimSpace(text) == "end" {
			commandsRead--
			break
		}
		if !m.runCommand(text, out) {
			failed++
		}
	}
	count := fmt.Sprint(commandsRead)
	noun := "commands"
	if commandsRead == 1 {
		count = "One"
		noun = "command"
	}
	fmt.Fprintf(out, "%s MQSC %s read.\nNo commands have a syntax error.\n", count, noun)
	if failed > 0 {
		fmt.Fprintln(out, "One valid MQSC command could not be processed.")
		return exitCommandFailed
	}
	fmt.Fprintln(out, "All valid MQSC commands were processed.")
	return exitSuccess
}

// runCommand runs one MQSC command and reports whether it succeeded.
func (m *Manager) runCommand(text string, out io.Writer) bool {
	command, err := mqsc.ParseCommand(text)
	if err != nil {
		fmt.Fprintln(out, m.message("AMQ8405I", "Syntax error detected at or near end of command segment below:-"))
		return false
	}
	// Verbs can be abbreviated, so only their first three letters are compared.
	switch verbAndObject := command.Verb[:min(3, len(command.Verb))] + " " + command.Object(); verbAndObject {
	case "DIS QMSTATUS":
		return m.displayStatus(out)
	case "DIS QMGR":
		m.printObject(out, "AMQ8408I", "Display Queue Manager details.", "QMNAME("+m.Name+")", "QMID("+m.ID+")")
		return true
	case "DIS CONN":
		return m.displayObjects(out, "CONN", "AMQ8276I", "Display Connection details.",
			"CONN(414D5143)", "EXTCONN(414D5143514D31)", "TYPE(CONN)", "APPLTAG(amqzmuc0)", "UOWLOG( )", "UOWSTATE(NONE)")
	case "DIS QSTATUS":
		return m.displayObjects(out, "QSTATUS", "AMQ8450I", "Display queue status details.",
			"QUEUE(A)", "TYPE(QUEUE)", "CURDEPTH(0)", "MEDIALOG("+mq.ExtentName(m.Media)+")")
	case "DIS QLOCAL":
		return m.displayObjects(out, "QLOCAL", "AMQ8409I", "Display Queue details.", "QUEUE(A)", "TYPE(QLOCAL)", "IMGRCOVQ(QMGR)", "MAXMSGL(4194304)", "USAGE(NORMAL)")
	case "SET LOG":
		return m.setLogArchived(command, out)
	case "ALT QMGR", "RES QMGR":
		fmt.Fprintln(out, m.message("AMQ8005I", "IBM MQ queue manager changed."))
		return true
	default:
		fmt.Fprintln(out, m.message("AMQ8405I", "Syntax error detected at or near end of command segment below:-"))
		return false
	}
}

// displayObjects prints the lines that a test set in [Manager.Objects] for the object
// type, or else the given attributes.
func (m *Manager) displayObjects(out io.Writer, object, id, title string, attributes ...string) bool {
	if custom, ok := m.Objects[object]; ok {
		fmt.Fprintf(out, "%s\n%s\n", m.message(id, title), strings.TrimRight(custom, "\n"))
		return true
	}
	m.printObject(out, id, title, attributes...)
	return true
}

// printObject prints attributes as runmqsc does: in two columns where they fit, the
// second starting at column 44.
func (m *Manager) printObject(out io.Writer, id, title string, attributes ...string) {
	fmt.Fprintln(out, m.message(id, title))
	for i := 0; i < len(attributes); i++ {
		if i+1 < len(attributes) && len(attributes[i]) < 40 && len(attributes[i+1]) < 40 {
			fmt.Fprintf(out, "   %-40s%s\n", attributes[i], attributes[i+1])
			i++
			continue
		}
		fmt.Fprintf(out, "   %s\n", attributes[i])
	}
}

// displayStatus responds to DISPLAY QMSTATUS and reports whether it succeeded.
func (m *Manager) displayStatus(out io.Writer) bool {
	isLinear := m.LogType != "CIRCULAR"
	attributes := []string{
		"QMNAME(" + m.Name + ")", "TYPE(QMGR)", "STATUS(RUNNING)", "CONNS(24)", "CMDSERV(RUNNING)", "CHINIT(RUNNING)",
		"STANDBY(NOPERMIT)", "INSTNAME(Installation1)", "STARTDA(2026-05-27)", "STARTTI(06.00.00)",
		"LOGPATH(" + m.ActiveDir() + string(filepath.Separator) + ")",
	}
	if !m.OmitsExtents {
		attributes = append(attributes, "CURRLOG("+extentOrBlank(m.Current, isLinear)+")", "RECLOG("+extentOrBlank(m.Restart, isLinear)+")", "MEDIALOG("+extentOrBlank(m.Media, isLinear)+")")
	}
	attributes = append(attributes, strings.Fields(m.LogStart)...)
	if !m.IsOldVersion {
		waiting, err := m.oldestAwaitingArchive()
		if err != nil {
			fmt.Fprintln(out, err)
			return false
		}
		attributes = append(attributes, "LOGTYPE("+m.LogType+")", "ARCHLOG("+cmp.Or(waiting, " ")+")", "LOGINUSE(12)", "LOGUTIL(8)", "LOGPRIM(3)", "LOGSEC(2)")
	}
	m.printObject(out, "AMQ8705I", "Display Queue Manager Status Details.", attributes...)
	return true
}

// setLogArchived responds to SET LOG ARCHIVED, which tells the queue manager that an
// extent has been archived, and reports whether it succeeded. It accepts any existing
// extent older than the current one, in any order and more than once. A test can replace
// the response text by setting [Manager.Accepted] or [Manager.Refused].
func (m *Manager) setLogArchived(command mqsc.Command, out io.Writer) bool {
	values, _ := command.Get("ARCHIVED")
	name := strings.Join(values, ",")
	kind, number, err := mq.ParseExtent(name)
	m.SetLogs = append(m.SetLogs, number)
	names, listErr := m.Extents()
	switch {
	case m.Management != "Archive" || listErr != nil:
		err = fmt.Errorf("the log management is %s", m.Management)
	case err == nil && kind != mq.LogExtent:
		err = fmt.Errorf("%s is for reuse", name)
	case err == nil && !slices.Contains(names, name):
		err = fmt.Errorf("%s is not known", name)
	case err == nil && mq.ExtentDistance(number, m.Current) <= 0:
		err = fmt.Errorf("%s is being written", name)
	}
	if err != nil {
		refusal := m.message("AMQ0000E", "(fake) refused: "+err.Error())
		fmt.Fprintln(out, cmp.Or(m.Refused, refusal))
		return false
	}
	if !slices.Contains(m.Reported, number) {
		m.Reported = append(m.Reported, number)
	}
	if err := m.reuseExtents(); err != nil {
		fmt.Fprintln(out, err)
		return false
	}
	fmt.Fprintln(out, cmp.Or(m.Accepted, m.message("AMQ0000I", "(fake) accepted.")))
	return true
}

// extentOrBlank returns the name of an extent or, if isShown is false, the single space
// that runmqsc prints for an empty attribute.
func extentOrBlank(number int, isShown bool) string {
	if !isShown {
		return " "
	}
	return mq.ExtentName(number)
}
