package multi

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

var transactionCommands = map[string]command{
	"dspmqtrn": {
		usage: "dspmqtrn [-a] [-e] [-i] [-q] -m QMgrName", supported: []string{"m=", "a", "e", "i", "q"}, usageCode: exitBadArguments, run: dspmqtrn,
		unsupported: []string{"h"},
	},
	// Heuristic completion and forgetting resource managers are not simulated.
	"rsvmqtrn": {
		usage: "rsvmqtrn -m QMgrName (-a | -b Transaction | -c Transaction)", supported: []string{"m=", "a", "b=", "c="}, usageCode: exitBadArguments, run: rsvmqtrn,
		unsupported: []string{"f=", "r="},
	},
}

// runningManager returns the queue manager named by -m if it is running, or else nil and
// an exit code.
func (i *invocation) runningManager() (*qmgr.Manager, int) {
	manager, code := i.queueManager(i.flags.value("m"), "AMQ7048", exitNameError)
	if manager == nil {
		return nil, code
	}
	if manager.State() != qmgr.Running {
		return nil, i.fail(exitNotAvailable, "AMQ8146", amqerr.Inserts{C1: manager.Name()})
	}
	return manager, exitOK
}

// dspmqtrn shows in-doubt units of work: externally coordinated ones with -e, internally
// coordinated ones with -i, and both by default. With -a it shows all units of work,
// including the one that holds back RECLOG. The output format is unverified.
func dspmqtrn(c *invocation) int {
	if len(c.operands) > 0 {
		return c.usageError("dspmqtrn accepts no operands; name the queue manager with -m")
	}
	manager, code := c.runningManager()
	if manager == nil {
		return code
	}
	all := c.flags.has("a")
	internal, external := c.flags.has("i") || c.flags.has("q"), c.flags.has("e")
	if !all && !internal && !external {
		internal, external = true, true
	}
	shown := 0
	for _, t := range manager.Transactions() {
		if all || t.Prepared && (t.Internal && internal || !t.Internal && external) {
			shown++
			c.printTransaction(t)
		}
	}
	if all || internal {
		pending, err := manager.Undelivered()
		if err != nil && !errors.Is(err, qmgr.ErrNotRunning) {
			return c.reportError(err)
		}
		shown += len(pending)
		c.printUndelivered(pending)
	}
	if shown == 0 {
		c.printLine("There are no such transactions on queue manager '%s'.", manager.Name())
	}
	return exitOK
}

func (i *invocation) printTransaction(t qmgr.Transaction) {
	state := "ACTIVE"
	if t.Prepared {
		state = "PREPARED"
	}
	i.printLine("%s", amqerr.Format(i.level, "AMQ7056", amqerr.Inserts{A1: int64(t.Number >> 32), A2: int64(uint32(t.Number))}))
	i.printLine("   Status(%s) ApplTag(%s)", state, t.Application)
	if !t.Started.IsZero() {
		i.printLine("   Started(%s) UOWLog(%s)", t.Started.Format("2006-01-02 15.04.05"), t.UOWLog)
	}
	if len(t.XID) > 0 {
		i.printLine("   XID(%X)", t.XID)
	}
}

// printUndelivered prints transactions that the queue manager (resource manager 0) has
// committed while other resource managers are still prepared.
func (i *invocation) printUndelivered(all []qmgr.Undelivered) {
	for _, u := range all {
		i.printLine("XID(%X)", u.XID)
		i.printLine("%s", amqerr.Format(i.level, "AMQ7107", amqerr.Inserts{A1: 0}))
		for _, result := range u.Resources {
			i.printLine("%s RMName(%s)", amqerr.Format(i.level, "AMQ7104", amqerr.Inserts{A1: int64(result.RMID)}), result.Name)
		}
	}
}

// formatTransactionNumber formats a transaction number as its high and low 32 bits.
func formatTransactionNumber(number uint64) string {
	return fmt.Sprintf("%d,%d", number>>32, uint32(number))
}

// parseTransactionNumber parses "high,low" or "low".
func parseTransactionNumber(text string) (uint64, error) {
	high, low, hasHigh := strings.Cut(text, ",")
	if !hasHigh {
		high, low = "0", text
	}
	highBits, err := strconv.ParseUint(high, 10, 32)
	lowBits, lowErr := strconv.ParseUint(low, 10, 32)
	if err := errors.Join(err, lowErr); err != nil {
		return 0, fmt.Errorf("invalid transaction number %q", text)
	}
	return highBits<<32 | lowBits, nil
}

// rsvmqtrn resolves in-doubt units of work. -c commits and -b backs out an externally
// coordinated one. -a resolves all internally coordinated ones left by an unavailable
// resource manager.
func rsvmqtrn(c *invocation) int {
	modes := c.flags.present("a", "b", "c")
	if len(c.operands) > 0 || len(modes) != 1 || !c.flags.has("m") {
		return c.usageError("rsvmqtrn requires -m and one of -a, -b and -c")
	}
	manager, code := c.runningManager()
	if manager == nil {
		return code
	}
	if modes[0] == "a" {
		return c.resolveAll(manager)
	}
	number, err := parseTransactionNumber(c.flags.value(modes[0]))
	if err != nil {
		return c.usageError("%v", err)
	}
	switch err := manager.Resolve(c.ctx, number, modes[0] == "c"); {
	case errors.Is(err, engine.ErrEnded), errors.Is(err, qmgr.ErrNotInDoubt):
		fmt.Fprintf(&c.stderr, "Transaction %s is not known to be in doubt.\n", formatTransactionNumber(number))
		return exitUnknownTransaction
	case err != nil:
		return c.reportError(err)
	}
	return exitOK
}

// resolveAll retries delivering outcomes to the resource managers.
func (i *invocation) resolveAll(manager *qmgr.Manager) int {
	err := manager.ResolveInternal(i.ctx)
	var pending []qmgr.Undelivered
	if err == nil {
		pending, err = manager.Undelivered()
	}
	switch {
	case err != nil:
		return i.reportError(err)
	case len(pending) > 0:
		fmt.Fprintf(&i.stderr, "%d transactions could not be resolved.\n", len(pending))
		return exitUnresolved
	}
	return exitOK
}
