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

// systemCommands create libraries, show files and restart the system.
func systemCommands() []command {
	return []command{
		{"CRTLIB", 1, append([]parameter{
			{keyword: "LIB", kind: kindName, required: true}, choice("AUT", "*LIBCRTAUT", "*USE", "*CHANGE", "*ALL", "*EXCLUDE"),
		}, ignoredParams("TYPE", "TEXT", "ASP", "CRTAUT")...), createLibrary},
		{"DSPF", 1, []parameter{{keyword: "STMF", kind: kindText, high: 5000, required: true}}, showFile},
		// Only RESTART(*YES) is supported, since a powered-off system takes no commands.
		// It is required because CL's default is *NO.
		{"PWRDWNSYS", 1, append([]parameter{
			choice("OPTION", "*CNTRLD", "*IMMED"), {keyword: "RESTART", kind: kindSpecial, specials: []string{"*YES"}, required: true},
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

// showFile prints a stream file, or a user space by its path.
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
	content, err := m.sys.Space(id)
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

// restartSystem implements PWRDWNSYS RESTART(*YES). Queue managers end, or crash with
// OPTION(*IMMED), and are not restarted.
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

// jobCommands change and end jobs, and register exit programs.
func jobCommands() []command {
	point := parameter{keyword: "EXITPNT", kind: kindText, high: 20, required: true}
	format := parameter{keyword: "FORMAT", kind: kindText, high: 8, required: true}
	return []command{
		{"CHGJOB", 1, []parameter{
			choice("JOB", "*"), {keyword: "INQMSGRPY", kind: kindSpecial, specials: []string{"*SAME", "*RQD", "*DFT", "*SYSRPYL"}, defaultValue: "*SAME"},
		}, changeJob},
		{"ENDJOB", 2, append([]parameter{
			{keyword: "JOB", kind: kindText, high: 28, required: true}, choice("OPTION", "*CNTRLD", "*IMMED"),
		}, ignoredParams("DELAY", "SPLFILE", "LOGLMT", "ADLINTJOBS")...), endJob},
		{"ADDEXITPGM", 4, append([]parameter{
			point, format, exitNumber("*LOW", "*HIGH"), {keyword: "PGM", kind: kindObject, required: true},
		}, ignoredParams("TEXT", "PGMDTA", "THDSAFE", "MLTTHDACN", "REPLACE")...), addExit},
		{"RMVEXITPGM", 3, []parameter{point, format, exitNumber()}, removeExit},
	}
}

func exitNumber(specials ...string) parameter {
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

// endJob implements ENDJOB. Between commands, the only jobs are those that wait for a
// reply or hold a lock. The job number and user may be omitted.
func endJob(_ context.Context, c *call) error {
	name := c.args.text("JOB")
	for _, job := range c.jobs() {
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

// jobs returns the names of the jobs that wait for a reply or lock a receiver.
func (c *call) jobs() []string {
	var names []string
	for _, w := range c.sys.WaitingJobs() {
		names = append(names, w.Job.Name)
	}
	for _, r := range c.machine.receivers() {
		names = append(names, r.LockedBy...)
	}
	return names
}

// The only supported exit point, and its format.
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

// addExit implements ADDEXITPGM. It ignores PGMNBR: programs are numbered and called in
// the order in which they were added.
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

// messageCommands show and answer messages.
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

// queue returns the message queue named by MSGQ.
func (c *call) queue() os400.ID {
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
	queue := c.queue()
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
	queue := c.queue()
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

func (c *call) inquiryKey() (uint64, error) {
	if !c.args.has("MSGKEY", "*NEWEST") {
		msgKey, _ := parseMessageKey(c.args["MSGKEY"][0])
		return msgKey, nil
	}
	queue := c.queue()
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
