package multi

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// transactionCommands are the control commands that display and resolve transactions
// (units of work). A transaction is in doubt if it is prepared but not yet committed or
// backed out. It is internally coordinated if the queue manager decides its outcome and
// delivers that outcome to other resource managers, such as databases. It is externally
// coordinated if another transaction manager decides.
//
// In the lists of flags, "=" marks a flag that takes a value.
var transactionCommands = map[string]command{
	"dspmqtrn": {
		usage: "dspmqtrn [-a] [-e] [-i] [-q] -m QMgrName", supported: []string{"m=", "a", "e", "i", "q"}, usageCode: exitBadArguments, run: dspmqtrn,
		unsupported: []string{"h"},
	},
	// The flags -f and -r of rsvmqtrn, which forget a transaction or a resource manager,
	// are not simulated.
	"rsvmqtrn": {
		usage: "rsvmqtrn -m QMgrName (-a | -b Transaction | -c Transaction)", supported: []string{"m=", "a", "b=", "c="}, usageCode: exitBadArguments, run: rsvmqtrn,
		unsupported: []string{"f=", "r="},
	},
}

// dspmqtrn shows in-doubt units of work: externally coordinated ones with -e, internally
// coordinated ones with -i or -q, and both by default. With -a it shows all units of
// work, including an old active one that keeps RECLOG (the oldest extent needed for
// restart) from advancing. The output format has not been verified against a real IBM MQ
// installation.
func dspmqtrn(inv *invocation) int {
	if len(inv.operands) > 0 {
		return inv.usageError("dspmqtrn accepts no operands; name the queue manager with -m")
	}
	manager, code := inv.runningManager()
	if manager == nil {
		return code
	}
	showAll := inv.flags.has("a")
	showInternal, showExternal := inv.flags.has("i") || inv.flags.has("q"), inv.flags.has("e")
	if !showAll && !showInternal && !showExternal {
		showInternal, showExternal = true, true
	}
	shown := 0
	for _, t := range manager.Transactions() {
		if showAll || t.Prepared && (t.Internal && showInternal || !t.Internal && showExternal) {
			shown++
			inv.printTransaction(t)
		}
	}
	if showAll || showInternal {
		pending, err := manager.Undelivered()
		if err != nil && !errors.Is(err, qmgr.ErrNotRunning) {
			return inv.reportError(err)
		}
		shown += len(pending)
		inv.printUndelivered(pending)
	}
	if shown == 0 {
		inv.printLine("There are no such transactions on queue manager '%s'.", manager.Name())
	}
	return exitOK
}

func (inv *invocation) printTransaction(t qmgr.Transaction) {
	state := "ACTIVE"
	if t.Prepared {
		state = "PREPARED"
	}
	// Message AMQ7056 gives the transaction number, as its high and low 32 bits.
	inv.printLine("%s", amqerr.Format(inv.level, "AMQ7056", amqerr.Inserts{A1: int64(t.Number >> 32), A2: int64(uint32(t.Number))}))
	inv.printLine("   Status(%s) ApplTag(%s)", state, t.Application)
	if !t.Started.IsZero() {
		inv.printLine("   Started(%s) UOWLog(%s)", t.Started.Format("2006-01-02 15.04.05"), t.UOWLog)
	}
	if len(t.XID) > 0 {
		inv.printLine("   XID(%X)", t.XID)
	}
}

// printUndelivered prints the transactions whose outcome has not reached all resource
// managers. For each, it reports that the queue manager, which is resource manager 0,
// took part (AMQ7107), and which resource managers are still prepared (AMQ7104).
func (inv *invocation) printUndelivered(all []qmgr.Undelivered) {
	for _, u := range all {
		inv.printLine("XID(%X)", u.XID)
		inv.printLine("%s", amqerr.Format(inv.level, "AMQ7107", amqerr.Inserts{A1: 0}))
		for _, result := range u.Resources {
			inv.printLine("%s RMName(%s)", amqerr.Format(inv.level, "AMQ7104", amqerr.Inserts{A1: int64(result.RMID)}), result.Name)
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

// rsvmqtrn resolves in-doubt units of work. -c commits and -b backs out one externally
// coordinated unit of work. -a resolves all internally coordinated units of work that are
// in doubt because a resource manager was unavailable.
func rsvmqtrn(inv *invocation) int {
	modes := inv.flags.present("a", "b", "c")
	if len(inv.operands) > 0 || len(modes) != 1 || !inv.flags.has("m") {
		return inv.usageError("rsvmqtrn requires -m and one of -a, -b and -c")
	}
	manager, code := inv.runningManager()
	if manager == nil {
		return code
	}
	if modes[0] == "a" {
		return inv.resolveAll(manager)
	}
	number, err := parseTransactionNumber(inv.flags.value(modes[0]))
	if err != nil {
		return inv.usageError("%v", err)
	}
	switch err := manager.Resolve(inv.ctx, number, modes[0] == "c"); {
	case errors.Is(err, engine.ErrUnitEnded), errors.Is(err, qmgr.ErrNotInDoubt):
		fmt.Fprintf(&inv.stderr, "Transaction %s is not known to be in doubt.\n", formatTransactionNumber(number))
		return exitUnknownTransaction
	case err != nil:
		return inv.reportError(err)
	}
	return exitOK
}

// resolveAll retries delivering outcomes to the resource managers.
func (inv *invocation) resolveAll(manager *qmgr.Manager) int {
	err := manager.ResolveInternal(inv.ctx)
	var pending []qmgr.Undelivered
	if err == nil {
		pending, err = manager.Undelivered()
	}
	switch {
	case err != nil:
		return inv.reportError(err)
	case len(pending) > 0:
		fmt.Fprintf(&inv.stderr, "%d transactions could not be resolved.\n", len(pending))
		return exitUnresolved
	}
	return exitOK
}
