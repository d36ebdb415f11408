package sim

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// FaultKind describes a fault that can be injected.
type FaultKind struct {
	Name string
	// Args names the arguments. Those in brackets are optional.
	Args []string
	Doc  string

	inject faultFunc
}

// Usage returns the fault's name followed by its arguments.
func (k FaultKind) Usage() string { return strings.TrimSpace(k.Name + " " + strings.Join(k.Args, " ")) }

// faultFunc injects a fault and returns a description of its effect.
type faultFunc func(context.Context, *faultTarget, []string) (string, error)

// faultTarget is the queue manager into which a fault is injected.
type faultTarget struct {
	estate  *Estate
	system  *system
	manager manager
}

// Faults lists the faults that can be injected on a platform.
//
// Other failures need no fault of their own, because they can be produced as on a real
// system. On Multiplatforms, use rm, cp and mv in the system's directory. On IBM i:
//
//   - To make MQ show asterisks instead of the receiver of a recovery point, remove that
//     receiver.
//   - To get an incomplete (PARTIAL) receiver, save the attached receiver and restore it
//     later.
//   - To make a job wait for an operator's reply, delete an unsaved receiver with
//     DLTJRNRCV.
//   - To make receiver names wrap around, give the first receiver a high number.
//   - To get a daylight saving time change, advance the clock past it.
func Faults(platform mq.Platform) []FaultKind { return platformDrivers()[platform].faults }

// InjectFault injects the named fault on the system of a queue manager and returns a
// description of its effect.
func (e *Estate) InjectFault(ctx context.Context, queueManager, name string, args ...string) (string, error) {
	s, m, err := e.find(queueManager)
	if err != nil {
		return "", err
	}
	var names []string
	for _, kind := range Faults(e.platformOf(s)) {
		names = append(names, kind.Name)
		if kind.Name != name {
			continue
		}
		required := 0
		for _, arg := range kind.Args {
			if !strings.HasPrefix(arg, "[") {
				required++
			}
		}
		if len(args) < required || len(args) > len(kind.Args) {
			return "", fmt.Errorf("%w: fault %s: usage: %s", ErrUsage, name, kind.Usage())
		}
		result, err := kind.inject(ctx, &faultTarget{estate: e, system: s, manager: m}, args)
		if err != nil {
			return "", fmt.Errorf("fault %s: %w", kind.Usage(), err)
		}
		return result, e.finishCommand(ctx)
	}
	return "", fmt.Errorf("%w: unknown fault %q; choose one of %s", ErrUsage, name, strings.Join(names, ", "))
}

// ErrUsage is returned for an invalid request, such as a fault with wrong arguments.
var ErrUsage = errors.New("invalid request")

// parseCount parses the named argument as a non-negative integer.
func parseCount(argName, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0, fmt.Errorf("%w: %s %q is not a non-negative integer", ErrUsage, argName, text)
	}
	return n, nil
}

func setClockBack(_ context.Context, target *faultTarget, args []string) (string, error) {
	return shiftClock(target, args[0], true /* back */)
}

func setClockForward(_ context.Context, target *faultTarget, args []string) (string, error) {
	return shiftClock(target, args[0], false /* back */)
}

// shiftClock moves the system's clock by the duration in text, forward or back, and
// records the new offset in the estate's state.
func shiftClock(target *faultTarget, text string, back bool) (string, error) {
	by, err := time.ParseDuration(text)
	if err != nil || by <= 0 {
		return "", fmt.Errorf("%w: DURATION %q is not a positive duration such as 1h30m", ErrUsage, text)
	}
	if back {
		by = -by
	}
	before := target.system.clock.Now()
	offset, err := target.system.clock.shift(by)
	if err != nil {
		return "", err
	}
	for i := range target.estate.state.Systems {
		if target.estate.state.Systems[i].Name == target.system.name {
			target.estate.state.Systems[i].Offset = offset
		}
	}
	return fmt.Sprintf("the clock of %s now shows %s (was %s)", target.system.name,
		target.system.clock.Now().Format(time.DateTime), before.Format(time.DateTime)), nil
}

func crashManager(ctx context.Context, target *faultTarget, _ []string) (string, error) {
	lost := target.manager.countNonPersistent()
	return fmt.Sprintf("%s has crashed; %d non-persistent messages are lost", target.manager.Name(), lost), target.manager.Crash(ctx)
}

// faultApplication is the application name of units of work that faults start.
const faultApplication = "APPHAND"

// openUnit starts a unit of work that puts one message to the queue args[0]. It leaves
// the unit open or, if args[1] is "prepared", in doubt: prepared for a two-phase commit,
// but neither committed nor backed out.
func openUnit(ctx context.Context, target *faultTarget, args []string) (string, error) {
	prepared := len(args) > 1
	if prepared && args[1] != "prepared" {
		return "", fmt.Errorf("%w: expected \"prepared\", got %q", ErrUsage, args[1])
	}
	qm := target.manager.connect(target.system.clock.Now)
	u, err := qm.Begin(faultApplication)
	if err != nil {
		return "", err
	}
	err = u.Put(ctx, args[0], engine.Message{Persistent: true, Body: []byte(workload.Marker + "by hand")})
	state := "open"
	if err == nil && prepared {
		state = "in doubt"
		err = u.Prepare(ctx, fmt.Appendf(nil, "by hand %d", u.Number()))
	}
	if err != nil {
		return "", errors.Join(err, u.Backout(ctx))
	}
	return fmt.Sprintf("unit of work %d on %s is %s", u.Number(), args[0], state), qm.Force(ctx)
}

// endUnit ends the unit of work whose number is args[0]. args[1] is "commit" or
// "backout".
func endUnit(ctx context.Context, target *faultTarget, args []string) (string, error) {
	n, err := parseCount("NUMBER", args[0])
	if err != nil {
		return "", err
	}
	u, err := target.manager.connect(target.system.clock.Now).Unit(n)
	if err != nil {
		return "", err
	}
	switch args[1] {
	case "commit":
		return fmt.Sprintf("unit of work %d is committed", n), u.Commit(ctx)
	case "backout":
		return fmt.Sprintf("unit of work %d is backed out", n), u.Backout(ctx)
	default:
		return "", fmt.Errorf("%w: %q is neither commit nor backout", ErrUsage, args[1])
	}
}

// flipByte inverts one bit of the byte at offset.
func flipByte(d fsys.FS, name string, offset uint64) error {
	f, err := d.OpenWrite(name)
	if err != nil {
		return err
	}
	buf := make([]byte, 1)
	_, err = f.ReadAt(buf, int64(offset))
	if err == nil {
		buf[0] ^= 0x01
		_, err = f.WriteAt(buf, int64(offset))
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
