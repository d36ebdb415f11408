package multiagent

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const (
	// heartbeat is a sixth of the real interval. The server takes ten seconds to end the transaction
	// of a suspended agent, and that must not make the others lose their leases.
	heartbeat       = 5 * time.Second
	minutesPerNight = 24 * 60
	localTarget     = "QM3" // only the first host can reach it
)

var (
	clusterHosts   = []string{"mq-a", "mq-b", "mq-c"}
	clusterTargets = []string{"QM1", "QM2", localTarget}
	// The other hosts would report the local target as not configured if it were in their mqs.ini.
	clusterSystems = map[string]string{"QM1": "SYS1", "QM2": "SYS1", localTarget: "SYS2"}
	clusterTasks   = []string{"nightly/extents", "nightly/diagnostics", "nightly/configuration", "nightly/store-prune-vault"}
)

const clusterConfig = `
ledger { url = env("MQHK_LEDGER_URL") }

store "vault" {
  kind         = "directory"
  path         = %q
  grace_period = "0s"
}

notify "ops" {
  kind           = "command"
  command        = ["/bin/sh", "-c", "cat > $(mktemp %s/$(date +%%s%%N).XXXX)"]
  on             = ["critical", "warning", "resolved"]
  group_interval = "5s"
}

policy "nightly" {
  extends = "fast-startup"
  mode    = "apply"

  recovery_window = "0s"
}
`

// cluster has three agents on hosts of their own, and simulated queue managers. The test sets the
// clocks of the schedulers and of the simulator. Heartbeats and leases follow the database's clock.
type cluster struct {
	*testing.T
	dir    string
	vault  string // on another file system than the logs
	random *rand.Rand
	server *pgtest.Server
	ledger *ledger.Ledger
	agents map[string]*agentProcess // by host; only those that have not ended
	minute int                      // of the schedulers; see roundTime
	read   int                      // the number of notifications of earlier nights
}

func (c *cluster) path(parts ...string) string {
	return filepath.Join(append([]string{c.dir}, parts...)...)
}

// try runs a command on a fourth host, which can reach all targets.
func (c *cluster) try(command string) (status int, output string) {
	var out strings.Builder
	args := []string{"--config", c.path("operator.d"), "--state", c.path("operator.state")}
	if strings.HasPrefix(command, "sim ") {
		args = append(args, "--estate", c.path("estate"))
	}
	return harness.Execute(append(args, strings.Fields(command)...), &out, &out), out.String()
}

func (c *cluster) mqhk(command string) string {
	c.Helper()
	status, output := c.try(command)
	if status != 0 {
		c.Fatalf("mqhk %s: exit status %d\n%s", command, status, output)
	}
	return output
}

func (c *cluster) writeConfig(dir, host, hostOfLocal string) {
	text := fmt.Sprintf(clusterConfig, c.vault, c.path("notifications"))
	for _, target := range clusterTargets {
		if target == localTarget {
			host = hostOfLocal
		}
		system := clusterSystems[target]
		text += fmt.Sprintf(targetConfig, target, host, c.path("bin", system), c.path("estate/systems", system, "var/mqm"))
	}
	harness.WriteFile(c, c.path(dir, "site.hcl"), text)
}

func newCluster(t *testing.T) *cluster {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to give each agent a host name")
	}
	c := &cluster{T: t, dir: t.TempDir(), random: testrun.Rand(0), server: pgtest.Start(t), agents: map[string]*agentProcess{}}
	// An agent ignores runs that the ledger dates in its future.
	c.minute = (int(time.Since(roundTime(0)).Hours())/24+2)*minutesPerNight - 1
	t.Setenv("MQHK_LEDGER_URL", c.server.URL)
	interval := ledger.HeartbeatInterval
	ledger.HeartbeatInterval = heartbeat // for mqhk status
	t.Cleanup(func() { ledger.HeartbeatInterval = interval })
	memory, err := os.MkdirTemp("/dev/shm", "mqhk-test-") //nolint:usetesting // the nightly run has its temporary files on disk
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(memory)) })
	c.vault = filepath.Join(memory, "vault")
	must(t, os.Mkdir(c.path("notifications"), 0o700))
	hostname, err := os.Hostname()
	must(t, err)
	c.writeConfig("operator.d", hostname, hostname)
	program := harness.Program(t)
	noSync := " --no-sync" // only for a new estate
	for _, target := range clusterTargets {
		system := clusterSystems[target]
		c.mqhk("sim init " + target + " --platform multiplatforms --pages 64 --primaries 10 --system " + system + noSync)
		c.mqhk("sim commands " + c.path("bin", system) + " --system " + system + " --program " + program)
		noSync = ""
	}
	c.work()
	c.mqhk("run")
	c.mqhk("run --apply")
	c.ledger, err = ledger.OpenReadOnly(t.Context(), t.TempDir(), ledger.Options{URL: c.server.URL})
	must(t, err)
	t.Cleanup(func() { must(t, c.ledger.Close()) })
	for _, host := range clusterHosts {
		c.writeConfig(host+".d", host, clusterHosts[0])
		c.start(host)
	}
	return c
}

// work lets applications write log, and then ends them. The simulator's clock stands still during an
// apply, so media images would wait in vain for a unit of work.
func (c *cluster) work() {
	for _, target := range clusterTargets {
		c.mqhk("sim workload " + target + " office")
	}
	c.mqhk("sim advance 1h")
	for _, target := range clusterTargets {
		c.mqhk("sim workload " + target + " stop")
	}
	c.mqhk("sim advance 167h") // to the same hour of the week
}

func (c *cluster) start(host string) {
	c.agents[host] = startAgentWith(c.T, agentSetup{
		Config: c.path(host + ".d"), State: c.path(host + ".state"), Host: host, Start: roundTime(c.minute), Heartbeat: heartbeat,
	})
	c.agents[host].expect("ready")
}

func (c *cluster) setClocks(minute int) {
	c.minute = minute
	for _, i := range c.random.Perm(len(clusterHosts)) {
		if a := c.agents[clusterHosts[i]]; a != nil {
			a.send(minute)
			time.Sleep(time.Duration(c.random.Int64N(int64(100 * time.Millisecond)))) // any of them may be first
		}
	}
}

// awaitApply returns the host of an agent that is applying, at a random point of that apply.
func (c *cluster) awaitApply() (host string) {
	target := clusterTargets[c.random.IntN(2)]
	testrun.Until(c, "an agent applies", func() bool {
		held, ok := errors.AsType[*ledger.LeaseHeldError](c.ledger.CheckUnclaimed(c.Context(), target, operation.ApplyTask))
		for _, candidate := range clusterHosts {
			if ok && strings.Contains(held.By, candidate) {
				host = candidate
			}
		}
		return ok
	})
	time.Sleep(time.Duration(c.random.Int64N(int64(2 * time.Second))))
	return host
}

// events returns those of this night, as "critical agent-lost mq-a".
func (c *cluster) events() (events []string) {
	files, err := os.ReadDir(c.path("notifications"))
	must(c.T, err)
	for _, file := range files[c.read:] {
		text, err := os.ReadFile(c.path("notifications", file.Name()))
		must(c.T, err)
		var message struct {
			Events []struct{ Type, Code, Object string }
		}
		_ = json.Unmarshal(text, &message) // it may still be being written
		for _, e := range message.Events {
			events = append(events, strings.TrimSpace(e.Type+" "+e.Code+" "+e.Object))
		}
	}
	return events
}

// awaitEvent waits for the notification of a lasting problem, and returns event.
func (c *cluster) awaitEvent(event string) string {
	testrun.Eventually(c, func() string {
		if events := c.events(); !slices.Contains(events, event) {
			return fmt.Sprintf("got the notifications %q, want %q", events, event)
		}
		return ""
	})
	return event
}

func lostEvent(host string) string {
	if host == clusterHosts[0] {
		return "critical agent-lost " + host
	}
	return "warning agent-lost " + host
}

// awaitRuns waits until the scheduled runs of this night are done.
func (c *cluster) awaitRuns(targets []string) {
	key := roundTime(c.minute - c.minute%minutesPerNight).Format("2006-01-02T15:04")
	for _, target := range targets {
		for _, task := range clusterTasks {
			testrun.Until(c, task+" is done on "+target, func() bool {
				state, _ := c.ledger.ScheduledRunState(c.Context(), ledger.ScheduledRun{Target: target, Task: task, Key: key})
				return state == ledger.StateDone
			})
		}
	}
}

// clusterFaults begin a night, and end when the fault is over. Each returns the alarms that it may cause.
var clusterFaults = []struct {
	name  string
	cause func(c *cluster, beginNight func()) (alarms []string)
}{
	{"an agent is killed", func(c *cluster, beginNight func()) []string {
		beginNight()
		host := c.awaitApply()
		c.agents[host].signal(syscall.SIGKILL)
		delete(c.agents, host)
		defer c.start(host)
		c.awaitRuns(clusterTargets[:2])
		return []string{c.awaitEvent(lostEvent(host))}
	}},
	{"an agent is killed and restarted", func(c *cluster, beginNight func()) []string {
		beginNight()
		host := c.awaitApply()
		c.agents[host].signal(syscall.SIGKILL)
		c.start(host)
		return nil
	}},
	{"an agent is suspended beyond its leases", func(c *cluster, beginNight func()) []string {
		beginNight()
		host := c.awaitApply()
		c.agents[host].signal(syscall.SIGSTOP)
		defer c.agents[host].signal(syscall.SIGCONT)
		event := c.awaitEvent(lostEvent(host))
		// It wakes during or after the takeover. If it has locked the store's directory, the takeover waits for it.
		time.Sleep(time.Duration(c.random.Int64N(int64(ledger.HeartbeatTimeout()))))
		// If it has the channel's lock, the notification takes minutes. Its run has then been stuck for that long.
		return []string{event, "warning task-failed run in progress"}
	}},
	{"an agent is stopped", func(c *cluster, beginNight func()) []string {
		beginNight()
		host := c.awaitApply()
		c.agents[host].send("stop")
		testrun.Receive(c, c.agents[host].lines) // closed when it has ended
		delete(c.agents, host)
		defer c.start(host)
		if host == clusterHosts[0] {
			return []string{c.awaitEvent(lostEvent(host))}
		}
		time.Sleep(ledger.HeartbeatTimeout() + 2*heartbeat)
		return nil
	}},
	{"the database crashes", func(c *cluster, beginNight func()) []string {
		beginNight()
		c.awaitApply()
		c.server.Crash(c)
		defer c.server.Resume(c)
		event := c.awaitEvent("critical ledger-unavailable")
		time.Sleep(time.Duration(c.random.Int64N(int64(2 * ledger.HeartbeatTimeout()))))
		return []string{event}
	}},
	{"the database is restarted", func(c *cluster, beginNight func()) []string {
		beginNight()
		c.awaitApply()
		c.server.Crash(c)
		c.server.Resume(c)
		return nil
	}},
	{"the database is suspended", func(c *cluster, beginNight func()) []string {
		beginNight()
		c.awaitApply()
		resume := c.server.Suspend(c)
		defer resume()
		time.Sleep(time.Duration(c.random.Int64N(int64(3 * ledger.HeartbeatTimeout()))))
		return []string{"critical ledger-unavailable"}
	}},
	{"the store is away at the scheduled time", func(c *cluster, beginNight func()) []string {
		must(c.T, os.Rename(c.vault, c.vault+".away"))
		beginNight()
		c.awaitRuns(clusterTargets)
		c.awaitEvent("critical store-unreadable")
		must(c.T, os.Rename(c.vault+".away", c.vault))
		return []string{
			"critical store-unreadable", "warning store-unreadable", "warning no-evidence recoverable",
			"critical task-failed nightly/store-prune-vault", "critical action-failed configuration",
		}
	}},
}

func (c *cluster) oldestExtent(target string) string {
	extents, err := filepath.Glob(c.path("estate/systems", clusterSystems[target], "var/mqm/log", target, "active", "S*.LOG"))
	must(c.T, err)
	return extents[0]
}

// settle lets time pass until the extents are gone, the status is ok, and each alarm is resolved.
func (c *cluster) settle(extents []string) {
	lastStep := time.Now()
	testrun.Eventually(c, func() string {
		if time.Since(lastStep) > heartbeat && c.minute%minutesPerNight < 5*60 {
			c.setClocks(c.minute - c.minute%5 + 6) // the next follow-up
			lastStep = time.Now()
		}
		for _, extent := range extents {
			if _, err := os.Stat(extent); err == nil {
				return extent + " still exists"
			}
		}
		if status, output := c.try("status --fail-on warning"); status != 0 {
			return output
		}
		for _, target := range clusterTargets {
			if err := c.ledger.CheckUnclaimed(c.Context(), target, operation.ApplyTask); err != nil {
				return err.Error()
			}
		}
		if open, err := c.ledger.Notified(c.Context(), "ops"); err != nil || slices.ContainsFunc(open, func(n ledger.Notified) bool { return n.Event == "warning" || n.Event == "critical" }) {
			return fmt.Sprintf("not resolved: %v, %v", open, err)
		}
		return ""
	})
}

// Each night has a fault in the middle of an apply. Each scheduled run is completed once, a lasting
// problem is notified and nothing else is, and the site returns to ok without help. At the end, the
// simulator recovers a queue of each queue manager from the log and the store.
func TestFaultsOfAgentsAndDatabase(t *testing.T) {
	testrun.NightlyOnly(t, "it waits for heartbeats and leases in real time")
	c := newCluster(t)
	order := slices.Concat(c.random.Perm(len(clusterFaults)), c.random.Perm(len(clusterFaults)))
	beginNight := func() { c.setClocks((c.minute/minutesPerNight + 1) * minutesPerNight) }
	beginNight() // only a task that has run before can miss a run
	c.awaitRuns(clusterTargets)
	for night, i := range order {
		var extents []string
		for _, target := range clusterTargets {
			extents = append(extents, c.oldestExtent(target))
		}
		c.work()
		alarms := clusterFaults[i].cause(c, beginNight)
		c.awaitRuns(clusterTargets)
		c.settle(extents)
		time.Sleep(2 * heartbeat) // for a false alarm to be sent
		events := c.events()
		t.Logf("night %d: %s: %q", night, clusterFaults[i].name, events)
		for _, event := range events {
			isRepeatedCrash := event == "warning previous-run-unfinished" && night >= 2
			if !strings.HasPrefix(event, "resolved") && !slices.Contains(alarms, event) && !isRepeatedCrash {
				t.Fatalf("false alarm %q\n%s", event, c.mqhk("history --limit 30"))
			}
		}
		files, err := os.ReadDir(c.path("notifications"))
		must(t, err)
		c.read = len(files)
	}
	c.checkCompletedOnce(len(order))
	c.checkRecovery()
}

func (c *cluster) checkCompletedOnce(nights int) {
	// Each fault of the store needs one make-up run of the log.
	pgtest.Exec(c, c.server.URL, fmt.Sprintf(`DO $$ BEGIN
		CREATE TEMPORARY TABLE completed AS SELECT target, task, convert_from(body, 'UTF8')::json->>'key' AS key FROM audit_log
			WHERE kind = 'release' AND convert_from(body, 'UTF8')::json->>'abandoned' IS NULL;
		DELETE FROM completed WHERE key IS NULL;
		ASSERT (SELECT count(*) FROM completed WHERE task NOT LIKE '%%(triggered)') = %d, 'a scheduled run was not completed exactly once';
		ASSERT (SELECT count(*) FROM completed WHERE task = 'nightly/extents (triggered)') = %d, 'a missed apply was not made up exactly once';
		END $$`, (nights+1)*len(clusterTargets)*len(clusterTasks), nights/len(clusterFaults)*len(clusterTargets)))
	if history := c.mqhk("history --all"); strings.Contains(history, "skipped") {
		c.Errorf("the history has runs that were left to another agent:\n%s", history)
	}
	c.mqhk("history verify")
	c.mqhk("archive verify")
}

func (c *cluster) checkRecovery() {
	for _, target := range clusterTargets {
		messages := c.mqhk("sim messages " + target)
		c.mqhk("sim fault " + target + " damage REPORTS")
		c.mqhk("archive restore " + target + " --for media")
		c.mqhk("sim control --system " + clusterSystems[target] + " -- rcrmqobj -m " + target + " -t qlocal REPORTS")
		if recovered := c.mqhk("sim messages " + target); recovered != messages {
			c.Errorf("%s had the messages\n%s\nand after the recovery\n%s", target, messages, recovered)
		}
	}
}
