package sequences

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// platform holds the arguments of "mqhk sim" that differ between the platforms.
type platform struct {
	name, plugin, segmentFormat, diskFault, storeSetting string
	init, start, stop, images, recreate                  []string
}

var platforms = []*platform{{
	name: "multiplatforms", plugin: "archive", segmentFormat: "S%07d.LOG", diskFault: "file-system",
	init:     []string{"--pages", "64", "--primaries", "3", "--secondaries", "60"},
	start:    []string{"control", "--", "strmqm", "QM1"},
	stop:     []string{"control", "--", "endmqm", "-i", "QM1"},
	images:   []string{"control", "--", "rcdmqimg", "-m", "QM1", "-t", "all", "*"},
	recreate: []string{"control", "--", "rcrmqobj", "-m", "QM1", "-t", "qlocal", damagedQueue},
}, {
	name: "ibmi", plugin: "journal", segmentFormat: "QMQM1/AMQA%06d", diskFault: "asp", storeSetting: `library = "QGPL"`,
	init:     []string{"--threshold", "192KiB"},
	start:    []string{"cl", "QM1", "STRMQM MQMNAME(QM1)"},
	stop:     []string{"cl", "QM1", "ENDMQM MQMNAME(QM1) OPTION(*IMMED)"},
	images:   []string{"cl", "QM1", "CHGJRN JRN(QMQM1/AMQAJRN) JRNRCV(*GEN)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(QM1) DSPJRNDTA(*YES)"},
	recreate: []string{"cl", "QM1", "RCRMQMOBJ OBJ(" + damagedQueue + ") OBJTYPE(*LCLQ) MQMNAME(QM1)"},
}}

// damagedQueue is never empty, so its recovery reads the log from the media recovery point.
const damagedQueue = "REPORTS"

// site is the system under test and its model. Between steps, production's queue manager
// is running and its workload is stopped.
type site struct {
	*platform
	model
	terminal
	sequence []string
	step     int // number of steps begun

	active, standby host // production
	other           host // a clone or another QM1 that shares the store; zero if there is none
}

// newSite returns a failover pair that has some log and has made its first dry runs.
func newSite(t *testing.T, f failer, p *platform, root string) *site {
	s := &site{platform: p, active: host{"prod", "a"}, standby: host{"prod", "b"}}
	s.terminal = terminal{t: f, root: filepath.Join(root, "site")}
	s.setUp(t, func() {
		s.create(s.active, time.Date(2026, 1, 5, 10, 0, 0, 0, time.UTC))
		s.runWorkload(s.active)
	})
	// These runs are no part of the fixture: mqhk deletes nothing in a log directory that was
	// replaced by a copy since its last run.
	s.must(s.mqhk(s.active, "run"))
	s.must(s.mqhk(s.standby, "run"))
	return s
}

// create makes a new queue manager and configuration for h.
func (s *site) create(h host, start time.Time) {
	s.write(h.dir+"/mqhk.d/target.hcl", fmt.Sprintf(`queue_manager "QM1" {
  platform = %q
  zone     = "UTC"
  connection "sim" { estate = "../estate" }
}`, s.name))
	s.write(h.dir+"/mqhk.d/store.hcl", fmt.Sprintf(`store "vault" {
  kind            = "directory"
  path            = "../../vault"
  same_filesystem = true
  %s
}`, s.storeSetting))
	s.writePolicy(h, "conservative")
	s.remove(h.dir + "/estate")
	s.must(s.sim(h, append([]string{"init", "QM1", "--platform", s.name, "--no-sync", "--start", start.Format(simTime)}, s.init...)...))
	s.runWorkload(h)
}

// writePolicy writes a policy with the named strategy, or one of two special ones.
func (s *site) writePolicy(h host, name string) {
	strategy, saving := name, "store = \"vault\"\n    unsaved = \"save\""
	switch name {
	case "no-store":
		strategy, saving = "conservative", `unsaved = "delete"`
	case "with-images":
		strategy = "fast-startup"
	}
	s.write(h.dir+"/mqhk.d/policy.hcl", fmt.Sprintf(`policy "nightly" {
  mode = "apply"

  recovery_window = "0s"
  task %q "logs" {
    targets = ["%s/*"]
    strategy = %q
    %s
    config { record_images = %t }
  }
}`, s.plugin, s.name, strategy, saving, name == "with-images"))
}

// runWorkload writes a few segments. The seed makes each call's messages different.
func (s *site) runWorkload(h host) {
	s.must(s.sim(h, "workload", "QM1", "office", "--seed", strconv.Itoa(len(s.trace))))
	s.must(s.sim(h, "advance", "8m"))
	s.must(s.sim(h, "workload", "QM1", "stop"))
	if s.name == "multiplatforms" { // a checkpoint moves the restart point; IBM i takes one for each receiver
		s.sim(h, "control", "--", "rcdmqimg", "-m", "QM1", "-t", "qmgr")
	}
}

const simTime = "2006-01-02T15:04:05"

// catchUp advances the clock of h to now, if it is behind.
func (s *site) catchUp(h host, now time.Time) {
	if until := now.Add(time.Second); s.status(h).Clock.Before(now) {
		s.must(s.sim(h, "advance", "--until", until.Format(simTime)))
	}
}

// simStatus is the simulator's view of a queue manager.
type simStatus struct {
	Clock          time.Time
	State          string
	Log            struct{ Path, Current, Restart, Media string } // Multiplatforms
	Attached       string                                         // IBM i
	Startup, Media struct{ Receiver string }                      // IBM i
}

func (st simStatus) running() bool { return strings.EqualFold(st.State, "running") }

func (s *site) status(h host) simStatus {
	var estate struct {
		Managers []simStatus `json:"queue_managers"`
	}
	s.decode(s.must(s.sim(h, "status", "--format", "json")), &estate)
	s.trace = s.trace[:len(s.trace)-1] // frequent, and not needed to reproduce anything
	return estate.Managers[0]
}

var segmentPattern = regexp.MustCompile(`\b(?:S(\d{7})|AMQA(\d{6}))\b`)

// segmentNumbers returns the numbers of the segments that the texts name, in order.
func segmentNumbers(texts ...string) []int {
	var numbers []int
	for _, match := range segmentPattern.FindAllStringSubmatch(strings.Join(texts, " "), -1) {
		n, _ := strconv.Atoi(match[1] + match[2]) // the pattern allows only digits
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// segments returns the segments on production's system.
func (s *site) segments() []int {
	if s.name == "ibmi" {
		return segmentNumbers(s.must(s.sim(s.active, "cl", "QM1", "WRKJRNA JRN(QMQM1/AMQAJRN)")).stdout)
	}
	files, err := filepath.Glob(filepath.Join(s.status(s.active).Log.Path, "S*.LOG"))
	s.check(err)
	return segmentNumbers(files...)
}

func (s *site) segmentName(n int) string { return fmt.Sprintf(s.segmentFormat, n) }

// copies returns the content files in the store, as docs/guides/stores.md describes them.
func (s *site) copies() []string {
	files, err := filepath.Glob(s.path("vault/*/*.zst"))
	s.check(err)
	return files
}
