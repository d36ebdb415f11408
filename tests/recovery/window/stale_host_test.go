package window

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A difference is what the configuration of the second host has instead.
type difference struct {
	name   string
	change func(*hostConfig)
}

var differences = []difference{
	{"no-window", func(c *hostConfig) { c.window = 0 }},
	{"shorter", func(c *hostConfig) { c.window /= 3 }},
	{"one-run-shorter", func(c *hostConfig) { c.window -= stalePeriod }},
	{"no-archiving", func(c *hostConfig) { c.window, c.strategy, c.unsaved, c.hasStore = 0, "conservative", "delete", false }},
	{"another-store", func(c *hostConfig) { c.vault = "other-vault" }},
	{"longer", func(c *hostConfig) { c.window *= 2 }},
	{"same", func(*hostConfig) {}},
}

const stalePeriod = 6 * time.Hour

type hostConfig struct {
	policy
	name, vault string
}

// A pair is a site whose hosts share a ledger. Only the status of the first host is checked.
type pair struct {
	*site
	first, second hostConfig
	// wasBroken is set if a backup could not be rolled forward since the first host's last run.
	wasBroken bool
	alarms    int
	needed    []int // for each backup, the oldest segment of the recovery points just before it
}

// TestStaleHost lets two hosts run and prune in a random order. After each command, the first host
// must have an alarm if a backup in its window does not roll forward. It may have one only if that is
// true of a backup since the last run before the longer window, or was true after its own last run.
func TestStaleHost(t *testing.T) {
	testrun.Integration(t)
	server := pgtest.Start(t)
	first, last := siteRange(t, testrun.Pick(1, 4))
	isSample := *sitesFlag == "" && !testrun.Nightly()
	for number := first; number <= last; number++ {
		for i, d := range differences {
			for j, k := range kinds {
				isImpossible := k.isZOS() && (d.name == "no-archiving" || d.name == "another-store")
				if isImpossible || isSample && (d.name != "no-window" || k.name != "multi-manual") {
					continue
				}
				t.Run(fmt.Sprint(d.name, "/", k.name, "/", number), func(t *testing.T) {
					t.Parallel()
					r := testrun.Rand((number*len(differences)+i)*len(kinds) + j)
					newPair(newSite(t, k, r, stalePeriod), server.NewSchema(t), d).play()
				})
			}
		}
	}
}

func newPair(s *site, ledgerURL string, d difference) *pair {
	s.check(os.WriteFile(s.path("mqhk.d/ledger.url"), []byte(ledgerURL), 0o600))
	s.configure("ledger.hcl", `ledger { url = file("ledger.url") }`)
	s.check(os.Mkdir(s.path("other-vault"), 0o700))
	p := policy{window: 3 * stalePeriod, strategy: "conservative", unsaved: "delete"}
	if !s.isZOS() && (s.needsStore() || d.name == "another-store" || oneOf(s.rand, true, false)) {
		p.strategy = oneOf(s.rand, "conservative", "fast-startup")
		p.unsaved = "save"
		p.hasStore = true
	}
	second := hostConfig{p, "b", "vault"}
	d.change(&second)
	return &pair{site: s, first: hostConfig{p, "a", "vault"}, second: second}
}

func (p *pair) use(c hostConfig) {
	p.host = c.name
	p.setPolicy(c.policy)
	if !p.isZOS() {
		p.configure("store.hcl", `store "vault" {`, `kind = "directory"`, fmt.Sprintf(`path = "../%s"`, c.vault), `library = "QGPL"`,
			"same_filesystem = true", `grace_period = "0s"`, "}")
	}
}

func (p *pair) play() {
	p.startWorkload(100, 0)
	for range 2 {
		p.nextPeriod(p.first)
	}
	if p.isZOS() && p.second.window == 0 { // it would delete nothing
		p.must(p.mqhk("note", "pageset-backup", target, "tape"))
	}
	for range 4 {
		p.nextPeriod(oneOf(p.rand, p.first, p.second, p.second))
		for range 2 {
			p.command(oneOf(p.rand, p.first, p.second, p.second), oneOf(p.rand, "run", "run --apply", "archive prune QM1 --apply"))
			p.checkStatus()
		}
	}

	// The second host is corrected and takes all runs, or the window is shortened on both.
	if oneOf(p.rand, true, false) || p.second.window == 0 || p.second.vault != p.first.vault {
		p.second.policy, p.second.vault = p.first.policy, p.first.vault
	} else {
		p.first.window = min(p.first.window, p.second.window)
		p.second.window = p.first.window
	}
	for range 4 {
		p.nextPeriod(p.second)
	}
	p.t.Logf("%d of the checks found an alarm", p.alarms)
	p.command(p.first, "run")
	if p.checkStatus() {
		p.t.Error("the alarm outlasts the window")
	}
}

// nextPeriod ends with an apply, and a backup that needs the log from the recovery points of that run.
func (p *pair) nextPeriod(host hostConfig) {
	p.use(p.first)
	p.advance(stalePeriod + time.Minute)
	if p.isGroup() {
		p.must(p.sim("mqsc", p.members[0], "BACKUP CFSTRUCT(*)"))
		p.advance(time.Minute)
	}
	p.recordImages()
	p.needed = append(p.needed, p.logs()[0].needed)
	p.command(host, "run --apply")
	p.use(host)
	p.backUp()
	p.checkStatus()
}

// command runs a command line, whose own alarms do not matter.
func (p *pair) command(host hostConfig, line string) {
	p.use(host)
	_, err := p.mqhk(strings.Fields(line)...)
	p.note("# %.1000v", err)
	if host.name == p.first.name && strings.HasPrefix(line, "run") {
		p.wasBroken = false
	}
}

// checkStatus compares the status of the first host with real recoveries, and reports whether it has an alarm.
func (p *pair) checkStatus() bool {
	p.use(p.first)
	output, err := p.mqhk("status", "--format", "json")
	var status struct {
		Targets []struct {
			Findings []finding.Finding
			Window   struct {
				UsableSince time.Time `json:"usable_since"`
			}
		}
	}
	p.check(json.Unmarshal([]byte(output), &status))
	reported := status.Targets[0]
	hasAlarm := slices.ContainsFunc(reported.Findings, func(f finding.Finding) bool { return f.Code == finding.SegmentMissing })
	p.note("# status: %+v", reported)
	if hasAlarm && err == nil {
		p.t.Fatal("the status has an alarm, but exits with 0")
	}

	oldest := p.oldestBackupIn(p.first.window)
	isBroken := !p.rollsForward(p.backups[oldest])
	// The status also shows the runs of the second host, which rightly report a loss in a longer window.
	oldestOfBoth := p.oldestBackupIn(max(p.first.window, p.second.window))
	p.wasBroken = p.wasBroken || isBroken || hasAlarm && p.mayLackLog(max(oldestOfBoth-1, 0))
	switch {
	case isBroken && !hasAlarm:
		p.t.Fatalf("the backup of %s does not roll forward, but there is no alarm", p.backups[oldest].started)
	case hasAlarm && !p.wasBroken:
		p.t.Fatal("false alarm")
	}
	since := reported.Window.UsableSince
	usable := slices.IndexFunc(p.backups, func(b backup) bool { return !b.started.Before(since) })
	if isBroken && !since.IsZero() && usable >= 0 && !p.rollsForward(p.backups[usable]) {
		p.t.Fatalf("the backup of %s is reported as usable, but does not roll forward", p.backups[usable].started)
	}
	if hasAlarm {
		p.alarms++
	}
	return hasAlarm
}

// oldestBackupIn returns the index of the oldest backup inside a recovery window.
func (p *pair) oldestBackupIn(window time.Duration) int {
	begin := p.now().Add(-window)
	return slices.IndexFunc(p.backups, func(b backup) bool { return b.started.After(begin) })
}

// mayLackLog reports whether a backup does not roll forward, or has lost the segment of its media
// recovery point. mqhk assumes that it needs that segment; see docs/limits.md.
func (p *pair) mayLackLog(i int) bool {
	kept := append(p.segments("estate/systems/*/"+p.segmentFiles), p.storedSegments()...)
	return !p.isZOS() && !slices.Contains(kept, p.needed[i]) || !p.rollsForward(p.backups[i])
}

// rollsForward tries a backup in a copy of the site, with the first host's store and without the shared ledger.
func (p *pair) rollsForward(b backup) bool {
	defer p.useCopy()()
	p.check(os.Remove(p.path("mqhk.d/ledger.hcl")))
	p.host = "rescue"
	p.must(p.sim("fault", target, "crash"))
	p.must(p.sim("fault", target, "restore", b.dir, "data"))
	if len(p.storedSegments()) > 0 {
		_, err := p.mqhk("archive", "restore", target, "--needed")
		p.note("# %v", err) // it restores what it can
	}
	err := p.startMembers()
	if err != nil && !strings.Contains(err.Error(), p.missingLog) {
		p.t.Fatal(err)
	}
	return err == nil
}
