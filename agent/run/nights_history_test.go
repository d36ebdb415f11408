package run

import (
	"errors"
	"fmt"
	"math"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/plugins"
)

// events are the things that may happen during a day.
var events = []struct {
	name  string
	oneIn int // a drawn event happens with probability 1/oneIn
	do    func(*soakSite)
}{
	{"nothing", 1, func(*soakSite) {}},
	{"images", 3, func(n *soakSite) { n.runCL(changeReceiver, recordImages) }},
	{"images without a new receiver", 4, func(n *soakSite) { n.runCL(recordImages) }},
	{"new receiver", 1, func(n *soakSite) { n.runCL(changeReceiver) }},
	{"end and start", 2, func(n *soakSite) { n.runCL("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)"); n.start() }},
	{"IPL", 3, func(n *soakSite) { n.runCL("PWRDWNSYS OPTION(*IMMED) RESTART(*YES)"); n.start() }},
	{"crash", 2, func(n *soakSite) { n.fault("crash"); n.start() }},
	{"long unit of work", 1, (*soakSite).openUnit},
	{"save by the site", 2, (*soakSite).saveAll},
	{"save of one by the site", 2, (*soakSite).saveOne},
	{"remote journal", 2, (*soakSite).changeRemoteLag},
}

// simulateLastDay leaves the site in a state where each policy keeps exactly what it
// guarantees: the media recovery point is a few receivers back, the startup point is in
// the newest detached one, and nothing else retains a receiver.
func (n *soakSite) simulateLastDay() {
	n.policyText = sitePolicies // images in the night would move both points
	if n.remote {
		n.fault("remote", "active", "0")
	}
	n.endUnits(math.MaxInt)
	n.passHours(2)
	n.runCL(changeReceiver, recordImages)
	n.passHours(1)
	n.runCL(changeReceiver)
	n.passHours(13) // outlasts any ambiguous period
	n.fault("crash")
	n.start()
	n.passHours(1)
	n.runCL(changeReceiver)
}

// simulateDay advances 24 hours with up to three random events.
func (n *soakSite) simulateDay(night int) {
	left := 24
	for range rapid.IntRange(1, 3).Draw(n.rt, "events") {
		hours := rapid.IntRange(1, left-1).Draw(n.rt, "hours")
		left -= hours
		n.passHours(hours)
		event := rapid.SampledFrom(events).Draw(n.rt, "event")
		if rapid.IntRange(1, event.oneIn).Draw(n.rt, "does it happen") == 1 {
			n.count[event.name]++
			event.do(n)
		}
		if left == 1 {
			break
		}
	}
	n.passHours(left)
	n.endUnits(night)
}

func (n *soakSite) passHours(hours int) {
	n.withEstate(func(e *sim.Estate) error {
		_, err := e.Advance(n.t.Context(), time.Duration(hours)*time.Hour, nil)
		return err
	})
}

// start starts the queue manager. With the aggressive policy the start may fail for lack
// of receivers, which are then restored as an operator would.
func (n *soakSite) start() {
	n.rt.Helper()
	err := n.tryStart()
	if err == nil {
		return
	}
	if n.policy != "aggressive" || !isMissingEntry(err) {
		n.rt.Fatalf("%s: the start: %v", n.policy, err)
	}
	n.count["start that failed"]++
	list, err := Restore(n.t.Context(), RestoreOrder{Order: n.options(connect.Apply, n.policy), Target: n.target, Needed: true})
	n.must(err)
	n.tally.add("restored", countRestored(n.rt, list))
	if err := n.tryStart(); err != nil {
		n.rt.Fatalf("the start after a restore of %d: %v", len(list), err)
	}
}

// countRestored counts the restored segments and fails the test if any failed.
func countRestored(rt *rapid.T, list []Restored) int {
	rt.Helper()
	done := 0
	for _, result := range list {
		switch result.State {
		case plugins.Done:
			done++
		case plugins.Skipped:
		default:
			rt.Fatalf("%s was not restored: %s: %s", result.Segment, result.State, result.Evidence)
		}
	}
	return done
}

func (n *soakSite) tryStart() (err error) {
	n.withEstate(func(e *sim.Estate) error {
		_, err = e.CL(n.t.Context(), "ORDERS", e.Job(), "STRMQM MQMNAME(ORDERS)")
		return nil
	})
	return err
}

// isMissingEntry reports whether a command failed because a journal entry is unavailable
// (AMQ7432).
func isMissingEntry(err error) bool {
	var e *os400.Error
	return errors.As(err, &e) && e.ID == "AMQ7432"
}

// openUnit leaves a unit of work open for some nights, or in doubt.
func (n *soakSite) openUnit() {
	args := []string{n.queue}
	if rapid.Bool().Draw(n.rt, "prepared") {
		args = append(args, "prepared")
	}
	var number int
	if _, err := fmt.Sscanf(n.fault("open-unit", args...), "unit of work %d", &number); err != nil {
		n.rt.Fatal(err)
	}
	n.units[number] = n.tally.night + rapid.IntRange(0, 5).Draw(n.rt, "nights")
}

// endUnits ends the units of work that are due. A restart may already have backed them
// out.
func (n *soakSite) endUnits(night int) {
	for number, end := range n.units {
		if end > night {
			continue
		}
		delete(n.units, number)
		n.withEstate(func(e *sim.Estate) error {
			resolution := []string{"commit", "backout"}[number%2]
			_, _ = e.Fault(n.t.Context(), "ORDERS", "end-unit", fmt.Sprint(number), resolution)
			return nil
		})
	}
}

// saveAll saves all receivers, including the attached one, as a site's backup would.
func (n *soakSite) saveAll() { n.save("*ALL") }

// saveOne saves the newest detached receiver.
func (n *soakSite) saveOne() {
	if on := n.receivers(); len(on) > 1 {
		n.save(on[len(on)-2])
	}
}

func (n *soakSite) save(object string) {
	n.saves++
	n.runCL(fmt.Sprintf("CRTSAVF FILE(SITE/S%d)", n.saves),
		fmt.Sprintf("SAVOBJ OBJ(%s) LIB(QMORDERS) DEV(*SAVF) SAVF(SITE/S%d) OBJTYPE(*JRNRCV)", object, n.saves),
		fmt.Sprintf("DLTF FILE(SITE/S%d)", n.saves))
}

// changeRemoteLag makes the remote journal fall behind or catch up.
func (n *soakSite) changeRemoteLag() {
	if !n.remote {
		return
	}
	if rapid.Bool().Draw(n.rt, "catches up") {
		n.fault("remote", "active", "0")
		return
	}
	n.fault("remote", "inactive", fmt.Sprint(rapid.IntRange(1, 500).Draw(n.rt, "entries behind")))
}
