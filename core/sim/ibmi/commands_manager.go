package ibmi

import (
	"context"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the commands of CL, the control language of IBM i, that manage
// queue managers ("MQM" in the command names) and their transactions. Words such as *DFT
// (default) are predefined parameter values. Package msgtable has the texts for message
// IDs such as AMQ8146.
//
// A queue manager logs to a journal, whose files are called receivers. Its two recovery
// points are the oldest journal entries that a restart and a media recovery need.

// managerCommands returns the commands that create, start, end and show queue managers.
func managerCommands() []command {
	return []command{
		{name: "CRTMQM", maxPositional: 1, run: createManager, params: append([]parameter{
			required(parameter{keyword: "MQMNAME", kind: kindText, maxLength: maxMQNameLength}),
			{keyword: "MQMLIB", kind: kindName, specials: []string{"*AUTO"}, defaultValue: "*AUTO"},
			{keyword: "THRESHOLD", kind: kindNumber, minNumber: minThreshold, maxNumber: maxThreshold, specials: []string{"*DFT", "*MIN", "*MAX"}, defaultValue: "*DFT"},
			{keyword: "JRNBUFSIZ", kind: kindNumber, minNumber: 32000, maxNumber: 15761440, specials: []string{"*DFT"}, defaultValue: "*DFT"},
			{keyword: "ASP", kind: kindNumber, minNumber: 1, maxNumber: 1, specials: []string{"*SYSTEM"}, defaultValue: "*SYSTEM"},
			choiceParam("DFTQMGR", "*NO", "*YES"),
		}, ignoredParams("TEXT", "UDLMSGQ")...)},
		{
			name: "STRMQM", maxPositional: 1, run: startManager,
			params: append([]parameter{managerParam, choiceParam("STANDBY", "*NO")}, ignoredParams("RDEFSYS", "STRSTSDTL", "FIXDIRS")...),
		},
		{name: "ENDMQM", maxPositional: 2, run: endManager, params: []parameter{
			{keyword: "MQMNAME", kind: kindText, maxLength: maxMQNameLength, specials: []string{"*DFT", "*ALL"}, defaultValue: "*DFT"},
			choiceParam("OPTION", "*CNTRLD", "*IMMED", "*WAIT", "*PREEMPT"),
			choiceParam("INSTANCE", "*ALL"),
			choiceParam("ALWSWITCH", "*NO", "*YES"),
			choiceParam("RECONN", "*NO", "*YES"),
			choiceParam("ENDCCTJOB", "*NO", "*YES"),
			choiceParam("RCDMQMIMG", "*YES", "*NO"),
			{keyword: "TIMEOUT", kind: kindNumber, maxNumber: 3600, defaultValue: "30"},
		}},
		{name: "DSPMQMSTS", maxPositional: 1, run: showManager, params: []parameter{managerParam, outputParam}},
	}
}

// Limits, in KB, of the parameter THRESHOLD: the size at which a journal receiver is
// replaced with a new one. THRESHOLD(*DFT) selects the minimum.
const (
	minThreshold = 100_000
	maxThreshold = 1_000_000_000
)

// manager returns the queue manager named by MQMNAME. The value *DFT selects the default
// queue manager, which was created with DFTQMGR(*YES).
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
		return nil, newCommandError("AMQ8146", os400.ID{Name: manager.Name()}, manager.Name()) // not available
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
	c.complete("AMQ8002", manager.Name(), manager.Library()) // queue manager created
	return nil
}

// endManager implements ENDMQM. With ENDCCTJOB(*YES) (end connected jobs), it first
// records media images (copies of the MQ objects, written to the journal), unless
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
		return newCommandError("AMQ8146", os400.ID{Name: "*ALL"}, "*ALL") // not available
	}
	return nil
}

func (c *call) end(ctx context.Context, manager *qmgr.Manager, opts qmgr.EndOptions) error {
	if err := manager.End(ctx, opts); err != nil {
		return toCommandError(err, manager.Name(), manager.Name())
	}
	c.complete("AMQ8004", manager.Name()) // queue manager ended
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
		return newCommandError("AMQ8010", os400.ID{Name: manager.Name()}, manager.Name()) // already running
	}
	crashed := manager.Status().State == string(qmgr.Crashed)
	restarted, err := manager.Start(ctx)
	if err != nil {
		return toCommandError(err, manager.Name(), manager.Name())
	}
	c.reportRestart(manager.Name(), &restarted)
	if crashed {
		c.send(Info, "SIM0014") // nonpersistent messages were lost
	}
	c.complete("AMQ8003", manager.Name()) // queue manager started
	return nil
}

// reportRestart sends messages about the units of work that restart recovery backed out
// or left in doubt, and about the objects that it re-created or found damaged.
func (c *call) reportRestart(manager string, restart *engine.RestartReport) {
	if n := len(restart.BackedOut); n > 0 {
		c.send(Info, "SIM0012", unitsOfWork(n), manager)
	}
	if n := len(restart.InDoubt); n > 0 {
		c.send(Info, "SIM0013", unitsOfWork(n), manager)
	}
	for _, ref := range restart.Recovered {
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

// transactionCommands returns the commands that list and resolve open units of work
// (transactions). An open unit of work keeps the restart recovery point from advancing.
func transactionCommands() []command {
	return []command{
		{
			name: "WRKMQMTRN", maxPositional: 1, run: listTransactions,
			params: append([]parameter{managerParam, outputParam}, ignoredParams("TYPE")...),
		},
		{name: "RSVMQMTRN", maxPositional: 3, run: resolveTransaction, params: []parameter{
			{keyword: "TRANNUM", kind: kindText, maxLength: 24, required: true},
			managerParam,
			required(choiceParam("RESOLVE", "*COMMIT", "*BACKOUT")),
		}},
	}
}

// listTransactions implements WRKMQMTRN. A transaction whose "First entry" time is zero
// has no journal entry yet, so it does not keep the recovery point from advancing.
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

// resolveTransaction implements RSVMQMTRN, which commits or backs out an in-doubt unit of
// work. TRANNUM has the form "0,N", as WRKMQMTRN lists it, or "N".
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
				return toCommandError(err, manager.Name(), text)
			}
			c.complete("SIM0002", text, c.args.text("RESOLVE"))
			return nil
		}
	}
	return newCommandError("SIM0001", os400.ID{Name: text}, text, manager.Name()) // transaction not found
}
