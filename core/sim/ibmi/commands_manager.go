package ibmi

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/internal/humanize"
)

// managerCommands create, start and end queue managers.
func managerCommands() []command {
	return []command{
		{"CRTMQM", 1, append([]parameter{
			required(parameter{keyword: "MQMNAME", kind: kindText, high: 48}),
			{keyword: "MQMLIB", kind: kindName, specials: []string{"*AUTO"}, defaultValue: "*AUTO"},
			{keyword: "THRESHOLD", kind: kindNumber, low: minThreshold, high: maxThreshold, specials: []string{"*DFT", "*MIN", "*MAX"}, defaultValue: "*DFT"},
			{keyword: "JRNBUFSIZ", kind: kindNumber, low: 32000, high: 15761440, specials: []string{"*DFT"}, defaultValue: "*DFT"},
			{keyword: "ASP", kind: kindNumber, low: 1, high: 1, specials: []string{"*SYSTEM"}, defaultValue: "*SYSTEM"},
			choice("DFTQMGR", "*NO", "*YES"),
		}, ignoredParams("TEXT", "UDLMSGQ")...), createManager},
		{"STRMQM", 1, append([]parameter{managerParam, choice("STANDBY", "*NO")}, ignoredParams("RDEFSYS", "STRSTSDTL", "FIXDIRS")...), startManager},
		{"ENDMQM", 2, []parameter{
			{keyword: "MQMNAME", kind: kindText, high: 48, specials: []string{"*DFT", "*ALL"}, defaultValue: "*DFT"},
			choice("OPTION", "*CNTRLD", "*IMMED", "*WAIT", "*PREEMPT"),
			choice("INSTANCE", "*ALL"),
			choice("ALWSWITCH", "*NO", "*YES"),
			choice("RECONN", "*NO", "*YES"),
			choice("ENDCCTJOB", "*NO", "*YES"),
			choice("RCDMQMIMG", "*YES", "*NO"),
			{keyword: "TIMEOUT", kind: kindNumber, high: 3600, defaultValue: "30"},
		}, endManager},
		{"DSPMQMSTS", 1, []parameter{managerParam, outputParam}, showManager},
	}
}

// Limits of THRESHOLD in KB. *DFT is the minimum.
const (
	minThreshold = 100_000
	maxThreshold = 1_000_000_000
)

// manager returns the queue manager named by MQMNAME. *DFT is the one created with
// DFTQMGR(*YES).
func (c *call) manager() (*qmgr.Manager, error) {
	name := c.args.text("MQMNAME")
	if name == "*DFT" {
		return c.machine.Default()
	}
	return c.machine.Manager(name)
}

// runningManager is like manager, but fails with AMQ8146 if the queue manager is not
// running.
func (c *call) runningManager() (*qmgr.Manager, error) {
	manager, err := c.manager()
	if err == nil && !isRunning(manager) {
		return nil, escape("AMQ8146", os400.ID{Name: manager.Name()}, manager.Name())
	}
	return manager, err
}

func createManager(ctx context.Context, c *call) error {
	spec := qmgr.Spec{
		Name: c.args.text("MQMNAME"), Threshold: c.args.number("THRESHOLD"), Default: c.args.has("DFTQMGR", "*YES"),
	}
	if c.args.text("THRESHOLD") == "*MAX" {
		spec.Threshold = maxThreshold
	}
	if library := c.args.text("MQMLIB"); library != "*AUTO" {
		spec.Library = library
	}
	manager, err := c.machine.Create(ctx, spec)
	if err != nil {
		return err
	}
	c.complete("AMQ8002", manager.Name(), manager.Library())
	return nil
}

// endManager implements ENDMQM. ENDCCTJOB(*YES) records media images unless
// RCDMQMIMG(*NO) is given.
func endManager(ctx context.Context, c *call) error {
	opts := qmgr.EndOptions{
		Images:    c.args.has("ENDCCTJOB", "*YES") && c.args.has("RCDMQMIMG", "*YES"),
		Immediate: c.args.has("OPTION", "*IMMED") || c.args.has("OPTION", "*PREEMPT"),
	}
	if c.args.text("MQMNAME") == "*ALL" {
		return c.endAll(ctx, opts)
	}
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	return c.end(ctx, manager, opts)
}

// endAll ends all running queue managers, stopping at the first error.
func (c *call) endAll(ctx context.Context, opts qmgr.EndOptions) error {
	ended := 0
	for _, manager := range c.machine.Managers() {
		if !isRunning(manager) {
			continue
		}
		if err := c.end(ctx, manager, opts); err != nil {
			return err
		}
		ended++
	}
	if ended == 0 {
		return escape("AMQ8146", os400.ID{Name: "*ALL"}, "*ALL")
	}
	return nil
}

func (c *call) end(ctx context.Context, manager *qmgr.Manager, opts qmgr.EndOptions) error {
	if err := manager.End(ctx, opts); err != nil {
		return mqEscape(err, manager.Name(), manager.Name())
	}
	c.complete("AMQ8004", manager.Name())
	return nil
}

// showManager implements DSPMQMSTS. Recovery points are shown only for a running queue
// manager.
func showManager(_ context.Context, c *call) error {
	manager, err := c.manager()
	if err != nil {
		return err
	}
	status := manager.Status()
	c.print("Queue Manager Status",
		field{"Queue manager name", status.Name},
		field{"Library", manager.Library()},
		field{"Status", status.State},
	)
	if !isRunning(manager) {
		return nil
	}
	c.print("",
		field{"Current journal receiver", status.CurrLog},
		field{"Restart recovery receiver", status.RecLog},
		field{"Media recovery receiver", status.MediaLog},
		field{"Started", status.Started.Format(dateTimeLayout)},
	)
	return nil
}

// startManager implements STRMQM. It reports the results of restart recovery before the
// completion message.
func startManager(ctx context.Context, c *call) error {
	manager, err := c.manager()
	if err != nil {
		return err
	}
	if isRunning(manager) {
		return escape("AMQ8010", os400.ID{Name: manager.Name()}, manager.Name())
	}
	crashed := manager.Status().State == string(qmgr.Crashed)
	restarted, err := manager.Start(ctx)
	if err != nil {
		return mqEscape(err, manager.Name(), manager.Name())
	}
	c.reportRestart(manager.Name(), &restarted)
	if crashed {
		c.send(Info, "SIM0014")
	}
	c.complete("AMQ8003", manager.Name())
	return nil
}

func (c *call) reportRestart(manager string, restart *engine.RestartReport) {
	if n := len(restart.BackedOut); n > 0 {
		c.send(Info, "SIM0012", unitsOfWork(n), manager)
	}
	if n := len(restart.InDoubt); n > 0 {
		c.send(Info, "SIM0013", unitsOfWork(n), manager)
	}
	for _, ref := range restart.Rebuilt {
		c.forward(Info, qmgr.RecreatedMessage(ref))
	}
	for _, ref := range restart.Damaged {
		c.forward(Diagnostic, qmgr.DamagedMessage(ref))
	}
}

func unitsOfWork(n int) string {
	if n == 1 {
		return "1 unit of work"
	}
	return humanize.Count(n, "unit") + " of work"
}

// mediaTypes are the values of OBJTYPE.
var mediaTypes = []string{
	"*ALL", "*Q", "*ALSQ", "*LCLQ", "*MDLQ", "*RMTQ", "*AUTHINFO", "*CTLG", "*MQM", "*NMLIST", "*PRC", "*CHL", "*CLTCN",
	"*LSR", "*SVC", "*SYNCFILE", "*TOPIC",
}

// mediaCommands record media images and recover objects from them.
func mediaCommands() []command {
	name := parameter{keyword: "OBJ", kind: kindText, high: 48, required: true, specials: []string{"*ALL"}}
	kinds := parameter{keyword: "OBJTYPE", kind: kindSpecial, required: true, specials: mediaTypes}
	recreateKinds := kinds
	recreateKinds.specials = append([]string{"*CLCHLTAB"}, mediaTypes...)
	return []command{
		// The default of DSPJRNDTA is undocumented; *NO is the conservative choice.
		{"RCDMQMIMG", 3, []parameter{name, kinds, managerParam, choice("DSPJRNDTA", "*NO", "*YES")}, recordImages},
		{"RCRMQMOBJ", 3, []parameter{name, recreateKinds, managerParam}, recreateObjects},
	}
}

func (c *call) selection() qmgr.Selection {
	return qmgr.Selection{Name: c.args.text("OBJ"), Type: c.args.text("OBJTYPE"), Checkpoint: c.args.has("DSPJRNDTA", "*YES")}
}

// recordImages implements RCDMQMIMG. DSPJRNDTA(*YES) also writes the recovery points to
// the job log, and is required for a full image to take a checkpoint.
func recordImages(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	n, err := manager.RecordImages(ctx, c.selection())
	var damaged *qmgr.DamagedError
	if err != nil && !errors.As(err, &damaged) {
		return mqEscape(err, manager.Name(), c.args.text("OBJ"))
	}
	if c.args.has("DSPJRNDTA", "*YES") {
		for _, m := range manager.PublishedMessages() {
			c.forward(Info, m)
		}
	}
	if damaged != nil {
		return c.reportDamaged(n, damaged.Objects)
	}
	c.complete("SIM0006", humanize.Count(n, "object"))
	return nil
}

// reportDamaged sends AMQ8149 for each damaged object and returns the escape message.
func (c *call) reportDamaged(recorded int, damaged []engine.Ref) error {
	if recorded == 0 && len(damaged) == 1 {
		return escape("AMQ8149", os400.ID{Name: damaged[0].Name}, damaged[0].Name)
	}
	for _, ref := range damaged {
		c.send(Diagnostic, "AMQ8149", ref.Name)
	}
	return escape("SIM0011", os400.ID{}, humanize.Count(recorded, "object"), len(damaged))
}

// recreateObjects implements RCRMQMOBJ. Undamaged objects are skipped.
func recreateObjects(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	n, err := manager.Recreate(ctx, c.selection())
	if err != nil {
		return mqEscape(err, manager.Name(), c.args.text("OBJ"))
	}
	c.complete("SIM0007", humanize.Count(n, "object"))
	return nil
}

// transactionCommands list and resolve open units of work, which hold back the startup
// recovery point.
func transactionCommands() []command {
	return []command{
		{"WRKMQMTRN", 1, append([]parameter{managerParam, outputParam}, ignoredParams("TYPE")...), listTransactions},
		{"RSVMQMTRN", 3, []parameter{
			{keyword: "TRANNUM", kind: kindText, high: 24, required: true},
			managerParam,
			required(choice("RESOLVE", "*COMMIT", "*BACKOUT")),
		}, resolveTransaction},
	}
}

// listTransactions implements WRKMQMTRN. A transaction without a time has no journal
// entry yet and does not hold back the recovery point.
func listTransactions(_ context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	rows := [][]string{{"Transaction", "State", "Application", "Job", "First entry", "Receiver", "Changes"}}
	for _, t := range manager.Transactions() {
		rows = append(rows, []string{
			"0," + strconv.FormatUint(t.Number, 10), t.State, t.Application, t.Job, formatDateTime(t.Started), t.Receiver, strconv.Itoa(t.Changes),
		})
	}
	c.printTable("Work with MQ Transactions", "transactions", rows)
	return nil
}

func resolveTransaction(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	text := c.args.text("TRANNUM")
	id, err := strconv.ParseUint(strings.TrimPrefix(text, "0,"), 10, 64)
	for _, t := range manager.Transactions() {
		if err == nil && t.Number == id {
			commit := c.args.has("RESOLVE", "*COMMIT")
			if err := manager.Resolve(ctx, id, commit); err != nil {
				return mqEscape(err, manager.Name(), text)
			}
			c.complete("SIM0002", text, c.args.text("RESOLVE"))
			return nil
		}
	}
	return escape("SIM0001", os400.ID{Name: text}, text, manager.Name())
}

// queueCommands create, change, delete and list local queues.
func queueCommands() []command {
	name := parameter{keyword: "QNAME", kind: kindText, high: 48, required: true}
	local := parameter{keyword: "QTYPE", kind: kindSpecial, specials: []string{"*LCL"}, defaultValue: "*LCL"}
	attributes := []parameter{
		{keyword: "TEXT", kind: kindText, high: 64, specials: []string{"*SYSDFTQ", "*BLANK"}},
		{keyword: "MAXDEPTH", kind: kindNumber, high: 999_999_999, specials: []string{"*SYSDFTQ"}},
		{keyword: "DFTMSGPST", kind: kindSpecial, specials: []string{"*SYSDFTQ", "*NO", "*YES"}},
	}
	pattern := name
	pattern.required, pattern.defaultValue, pattern.specials = false, "*ALL", []string{"*ALL"}
	return []command{
		{"CRTMQMQ", 3, append([]parameter{name, required(local), managerParam, choice("REPLACE", "*NO", "*YES")}, attributes...), createQueue},
		{"CHGMQMQ", 2, append([]parameter{name, managerParam, local}, attributes...), changeQueue},
		{"DLTMQMQ", 2, []parameter{name, managerParam}, deleteQueue},
		{"WRKMQMQ", 3, []parameter{pattern, {keyword: "QTYPE", kind: kindSpecial, specials: []string{"*ALL", "*LCL"}, defaultValue: "*ALL"}, managerParam, outputParam}, listQueues},
	}
}

// queueAttributes converts the parameters to MQSC attributes.
func (a arguments) queueAttributes() map[string]string {
	attributes := map[string]string{}
	for keyword, attribute := range map[string]string{"TEXT": "DESCR", "MAXDEPTH": "MAXDEPTH", "DFTMSGPST": "DEFPSIST"} {
		switch value := a.text(keyword); value {
		case "", "*SYSDFTQ":
		case "*BLANK":
			attributes[attribute] = ""
		default:
			attributes[attribute] = strings.TrimPrefix(value, "*")
		}
	}
	return attributes
}

func createQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	exists := slices.ContainsFunc(manager.Queues(), func(q qmgr.Queue) bool { return q.Name == name })
	if exists && c.args.has("REPLACE", "*YES") {
		return changeQueue(ctx, c)
	}
	if err := manager.DefineQueue(ctx, name, c.args.queueAttributes()); err != nil {
		return mqEscape(err, manager.Name(), name)
	}
	c.complete("AMQ8006", name)
	return nil
}

// changeQueue implements CHGMQMQ. Attributes that are not given keep their values.
func changeQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	attributes := map[string]string{}
	for _, q := range manager.Queues() {
		if q.Name == name {
			maps.Copy(attributes, q.Attributes)
		}
	}
	maps.Copy(attributes, c.args.queueAttributes())
	if err := manager.AlterQueue(ctx, name, attributes); err != nil {
		return mqEscape(err, manager.Name(), name)
	}
	c.complete("AMQ8008", name)
	return nil
}

// deleteQueue deletes an empty queue.
func deleteQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	// false: do not purge its messages
	if err := manager.DeleteQueue(ctx, name, false); err != nil {
		return mqEscape(err, manager.Name(), name)
	}
	c.complete("AMQ8007", name)
	return nil
}

func listQueues(_ context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	rows := [][]string{{"Queue", "Type", "Depth", "Uncommitted", "Media receiver", "Damaged"}}
	for _, q := range manager.Queues() {
		if !matchName(c.args.text("QNAME"), q.Name) {
			continue
		}
		damaged := ""
		if q.Damaged {
			damaged = "*YES"
		}
		rows = append(rows, []string{q.Name, "*LCL", strconv.Itoa(q.Depth), strconv.Itoa(q.Uncommitted), q.MediaReceiver, damaged})
	}
	c.printTable("Work with MQ Queues", "queues", rows)
	return nil
}

// matchName reports whether name matches pattern: *ALL, a prefix followed by an asterisk,
// or an exact name.
func matchName(pattern, name string) bool {
	return pattern == "*" || os400.MatchGeneric(pattern, name)
}
