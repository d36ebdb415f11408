package ibmi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the operating system's CL commands for libraries, files, jobs and
// message queues. See [command] for the layout of the definitions and package msgtable
// for message IDs such as CPC2102.

// systemCommands returns the commands that create libraries, show files and restart the
// system.
func systemCommands() []command {
	return []command{
		{"CRTLIB", 1, append([]parameter{
			{keyword: "LIB", kind: kindName, required: true}, choiceParam("AUT", "*LIBCRTAUT", "*USE", "*CHANGE", "*ALL", "*EXCLUDE"),
		}, ignoredParams("TYPE", "TEXT", "ASP", "CRTAUT")...), createLibrary},
		{"DSPF", 1, []parameter{{keyword: "STMF", kind: kindText, high: 5000, required: true}}, showFile},
		// Only RESTART(*YES) is supported, since a powered-off system takes no commands.
		// The parameter is required here because its default on a real system is *NO.
		{"PWRDWNSYS", 1, append([]parameter{
			choiceParam("OPTION", "*CNTRLD", "*IMMED"), {keyword: "RESTART", kind: kindSpecial, specials: []string{"*YES"}, required: true},
		}, ignoredParams("DELAY", "CONFIRM", "IPLSRC", "ENDSBSOPT", "TIMOUTOPT")...), restartSystem},
	}
}

func createLibrary(_ context.Context, c *call) error {
	name := c.args.text("LIB")
	if err := c.sys.CreateLibrary(name); err != nil {
		return err
	}
	if value := c.args.text("AUT"); value != "*LIBCRTAUT" { // *LIBCRTAUT is *CHANGE by default
		public, err := os400.ParseAuthority(value)
		if err == nil {
			err = c.sys.Grant(libraryObject(name), publicUser, public)
		}
		if err != nil {
			return err
		}
	}
	c.complete("CPC2102", name)
	return c.setOwner("LIB", os400.ID{Library: systemLib, Name: name})
}

// showFile implements DSPF. It prints a stream file (an ordinary file) or a user space
// (an object that holds raw bytes); both are named by a path.
func showFile(_ context.Context, c *call) error {
	path := c.args.text("STMF")
	content, err := c.machine.readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return escape("CPFA0A9", os400.ID{Name: path}, path)
	}
	if err != nil {
		return err
	}
	c.result.Output += center("Browse : "+path) + "\n" + strings.TrimRight(string(content), "\n") + "\n"
	return nil
}

// readFile returns the content of a stream file, or the text of a user space named by its
// path. The error is fs.ErrNotExist if it does not exist.
func (m *Machine) readFile(path string) ([]byte, error) {
	id, isSpace := parseUserSpacePath(path)
	if !isSpace {
		return m.sys.ReadFile(path)
	}
	content, err := m.sys.ReadUserSpace(id)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, fs.ErrNotExist, err)
	}
	return []byte(fromEBCDIC(content)), nil
}

// parseUserSpacePath parses /QSYS.LIB/LIBRARY.LIB/NAME.USRSPC, ignoring case.
func parseUserSpacePath(path string) (os400.ID, bool) {
	parts := strings.Split(strings.ToUpper(strings.TrimPrefix(path, "/")), "/")
	if len(parts) != 3 || parts[0] != "QSYS.LIB" {
		return os400.ID{}, false
	}
	library, inLibrary := strings.CutSuffix(parts[1], ".LIB")
	name, isSpace := strings.CutSuffix(parts[2], ".USRSPC")
	return os400.ID{Library: library, Name: name}, inLibrary && isSpace && library != "" && name != ""
}

// restartSystem implements PWRDWNSYS RESTART(*YES), which reboots the system (an IPL).
// Running queue managers end normally with OPTION(*CNTRLD) and crash with OPTION(*IMMED).
// They are not restarted.
func restartSystem(ctx context.Context, c *call) error {
	for _, manager := range c.machine.Managers() {
		if !isRunning(manager) {
			continue
		}
		end := c.crash
		if c.args.has("OPTION", "*CNTRLD") {
			end = func(ctx context.Context, m *qmgr.Manager) error { return m.End(ctx, qmgr.EndOptions{Immediate: true}) }
		}
		if err := end(ctx, manager); err != nil {
			return mqEscape(err, manager.Name(), manager.Name())
		}
	}
	if err := c.sys.IPL(ctx); err != nil {
		return err
	}
	c.send(Info, "SIM0008", c.sys.Settings().Name)
	return nil
}

// crash crashes a queue manager and reports how many non-persistent messages were lost,
// which cannot be determined afterwards.
func (c *call) crash(ctx context.Context, manager *qmgr.Manager) error {
	lost := manager.CountNonPersistent()
	if err := manager.Crash(ctx); err != nil {
		return err
	}
	if lost > 0 {
		c.send(Info, "SIM0017", manager.Name(), humanize.Count(lost, "message"))
	}
	return nil
}

// jobCommands returns the commands that change and end jobs, and that register exit
// programs. An exit program is a hook that the system calls before it deletes a receiver;
// see [ExitPrograms].
func jobCommands() []command {
	point := parameter{keyword: "EXITPNT", kind: kindText, high: 20, required: true}
	format := parameter{keyword: "FORMAT", kind: kindText, high: 8, required: true}
	return []command{
		{"CHGJOB", 1, []parameter{
			choiceParam("JOB", "*"), {keyword: "INQMSGRPY", kind: kindSpecial, specials: []string{"*SAME", "*RQD", "*DFT", "*SYSRPYL"}, defaultValue: "*SAME"},
		}, changeJob},
		{"ENDJOB", 2, append([]parameter{
			{keyword: "JOB", kind: kindText, high: 28, required: true}, choiceParam("OPTION", "*CNTRLD", "*IMMED"),
		}, ignoredParams("DELAY", "SPLFILE", "LOGLMT", "ADLINTJOBS")...), endJob},
		{"ADDEXITPGM", 4, append([]parameter{
			point, format, exitNumberParam("*LOW", "*HIGH"), {keyword: "PGM", kind: kindObject, required: true},
		}, ignoredParams("TEXT", "PGMDTA", "THDSAFE", "MLTTHDACN", "REPLACE")...), addExit},
		{"RMVEXITPGM", 3, []parameter{point, format, exitNumberParam()}, removeExit},
	}
}

func exitNumberParam(specials ...string) parameter {
	return parameter{keyword: "PGMNBR", kind: kindNumber, low: 1, high: 1<<31 - 1, specials: specials, required: true}
}

// changeJob implements CHGJOB, which sets how the job handles inquiry messages.
func changeJob(_ context.Context, c *call) error {
	if reply := c.args.text("INQMSGRPY"); reply != "*SAME" {
		c.job.Inquiries = os400.InquiryReply(reply)
	}
	c.complete("CPC1126", c.job.Name)
	return nil
}

// endJob implements ENDJOB. Between commands, the only jobs that exist are those that
// wait for a reply or hold a lock. A job is named NUMBER/USER/NAME; the JOB parameter may
// omit the number and the user.
func endJob(_ context.Context, c *call) error {
	name := c.args.text("JOB")
	for _, job := range c.activeJobs() {
		if job != name && !strings.HasSuffix(job, "/"+name) {
			continue
		}
		if err := c.sys.EndJob(job); err != nil {
			return err
		}
		c.complete("CPC1125", job)
		return nil
	}
	return escape("CPF1321", os400.ID{Name: name}, name)
}

// activeJobs returns the names of the jobs that wait for a reply or lock a receiver.
func (c *call) activeJobs() []string {
	var names []string
	for _, w := range c.sys.WaitingJobs() {
		names = append(names, w.Job.Name)
	}
	for _, r := range c.machine.allReceivers() {
		names = append(names, r.LockedBy...)
	}
	return names
}

// The only supported exit point, "delete journal receiver", and its parameter format.
const (
	exitPoint  = "QIBM_QJO_DLT_JRNRCV"
	exitFormat = "DRCV0100"
)

// checkExitPoint rejects unsupported exit points.
func (c *call) checkExitPoint() error {
	if c.args.has("EXITPNT", exitPoint) && c.args.has("FORMAT", exitFormat) {
		return nil
	}
	name := c.args.text("EXITPNT") + " " + c.args.text("FORMAT")
	return os400.Escape("CPF9801", os400.ID{Library: systemLib, Name: name}, "EXITPNT")
}

// addExit implements ADDEXITPGM. It ignores the program number PGMNBR: programs are
// numbered and called in the order in which they were added.
func addExit(_ context.Context, c *call) error {
	if err := c.checkExitPoint(); err != nil {
		return err
	}
	program := c.args.object("PGM", defaultLib).String()
	if err := c.sys.AddExit(program); err != nil {
		return err
	}
	c.complete("CPC3CD1", program)
	return nil
}

func removeExit(_ context.Context, c *call) error {
	if err := c.checkExitPoint(); err != nil {
		return err
	}
	programs := slices.Clone(c.sys.Exits())
	n := c.args.number("PGMNBR")
	if n > int64(len(programs)) {
		return escape("CPF3CDB", os400.ID{Name: exitPoint}, strconv.FormatInt(n, 10))
	}
	if err := c.sys.RemoveExit(programs[n-1]); err != nil {
		return err
	}
	c.complete("CPC3CD2", programs[n-1])
	return nil
}

// operatorQueue is the system operator's message queue.
var operatorQueue = os400.ID{Library: systemLib, Name: "QSYSOPR"}

// messageCommands returns the commands that show, clear and answer messages, and that
// edit the system reply list. An inquiry is a message whose job waits for a reply; the
// reply list holds automatic replies to inquiries.
func messageCommands() []command {
	queue := parameter{keyword: "MSGQ", kind: kindObject, specials: []string{"*SYSOPR"}, defaultValue: "*SYSOPR"}
	entry := parameter{keyword: "SEQNBR", kind: kindNumber, low: 1, high: 9999, required: true}
	reply := parameter{keyword: "RPY", kind: kindText, high: 132, required: true}
	return []command{
		{"DSPMSG", 1, []parameter{queue, outputParam}, showMessages},
		{"CLRMSGQ", 1, []parameter{{keyword: "MSGQ", kind: kindObject, required: true}}, clearMessages},
		// CL requires MSGKEY. The simulator defaults to the newest unanswered inquiry.
		{"SNDRPY", 3, []parameter{
			{keyword: "MSGKEY", kind: kindMessageKey, specials: []string{"*NEWEST"}, defaultValue: "*NEWEST"}, queue, reply,
		}, sendReply},
		{"ADDRPYLE", 2, append([]parameter{
			entry, {keyword: "MSGID", kind: kindText, high: 7, specials: []string{"*ANY"}, required: true}, reply,
		}, ignoredParams("CMPDTA", "DUMP")...), addReplyEntry},
		{"RMVRPYLE", 1, []parameter{entry}, removeReplyEntry},
		{"WRKRPYLE", 0, []parameter{outputParam}, listReplyEntries},
	}
}

// selectedMessageQueue returns the message queue named by MSGQ.
func (c *call) selectedMessageQueue() os400.ID {
	if c.args.has("MSGQ", "*SYSOPR") {
		return operatorQueue
	}
	id := c.args.object("MSGQ", defaultLib)
	if id.Library == defaultLib && id.Name == operatorQueue.Name {
		return operatorQueue // QSYS is on every job's library list
	}
	return id
}

// showMessages implements DSPMSG, oldest message first.
func showMessages(_ context.Context, c *call) error {
	queue := c.selectedMessageQueue()
	messages, err := c.sys.Messages(queue)
	if err != nil {
		return err
	}
	c.result.Output += center("Messages in "+queue.String()) + "\n"
	if len(messages) == 0 {
		c.result.Output += "(no messages)\n"
	}
	for _, m := range messages {
		state := ""
		if m.Kind == os400.Inquiry {
			state = ifElse(m.Answered, "  answered", fmt.Sprintf("  waits for a reply, key X'%08X'", m.Key))
		}
		c.result.Output += fmt.Sprintf("%s  %s  %-13s  %02d%s\n    %s\n", formatDateTime(m.Sent), m.ID, m.Kind, m.Severity, state, m.Text)
	}
	return nil
}

func clearMessages(_ context.Context, c *call) error {
	queue := c.selectedMessageQueue()
	if err := c.sys.ClearQueue(queue); err != nil {
		return err
	}
	c.complete("CPC1231", queue)
	return nil
}

// sendReply implements SNDRPY, which resumes the waiting job.
func sendReply(ctx context.Context, c *call) error {
	msgKey, err := c.inquiryKey()
	if err != nil {
		return err
	}
	if err := c.sys.Reply(ctx, msgKey, strings.ToUpper(c.args.text("RPY"))); err != nil {
		return err
	}
	c.complete("CPC2437")
	return nil
}

// inquiryKey returns the key of the inquiry message that SNDRPY answers.
func (c *call) inquiryKey() (uint64, error) {
	if !c.args.has("MSGKEY", "*NEWEST") {
		msgKey, _ := parseMessageKey(c.args["MSGKEY"][0])
		return msgKey, nil
	}
	queue := c.selectedMessageQueue()
	messages, err := c.sys.Messages(queue)
	if err != nil {
		return 0, err
	}
	for i := len(messages) - 1; i >= 0; i-- {
		if m := messages[i]; m.Kind == os400.Inquiry && !m.Answered {
			return m.Key, nil
		}
	}
	return 0, escape("CPF2557", queue, queue)
}

func addReplyEntry(_ context.Context, c *call) error {
	entry := os400.ReplyEntry{
		Sequence: int(c.args.number("SEQNBR")), Message: strings.ToUpper(c.args.text("MSGID")), Reply: strings.ToUpper(c.args.text("RPY")),
	}
	if err := c.sys.AddReplyEntry(entry); err != nil {
		return err
	}
	c.complete("CPC2435", entry.Sequence)
	return nil
}

func removeReplyEntry(_ context.Context, c *call) error {
	n := int(c.args.number("SEQNBR"))
	if err := c.sys.RemoveReplyEntry(n); err != nil {
		return err
	}
	c.complete("CPC2436", n)
	return nil
}

func listReplyEntries(_ context.Context, c *call) error {
	rows := [][]string{{"Sequence", "Message", "Reply"}}
	for _, e := range c.sys.ReplyEntries() {
		rows = append(rows, []string{fmt.Sprintf("%04d", e.Sequence), e.Message, e.Reply})
	}
	c.printTable("Work with System Reply List Entries", "entries", rows)
	return nil
}
