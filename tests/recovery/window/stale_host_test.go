package window

import (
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
	{"zero-window", func(c *hostConfig) { c.window = 0 }},
	{"no-window", func(c *hostConfig) { c.window, c.lacksWindow = 0, true }},
	{"shorter", func(c *hostConfig) { c.window /= 3 }},
	{"one-run-shorter", func(c *hostConfig) { c.window -= stalePeriod }},
	{"no-archiving", func(c *hostConfig) { c.window, c.strategy, c.unsaved, c.hasStore = 0, "conservative", "delete", false }},
	{"another-store", func(c *hostConfig) { c.vault = "other-vault" }},
	{"longer", func(c *hostConfig) { c.window *= 2 }},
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
	// covered is the number of backups that the promise of the first host covers.
	covered int
}

// TestStaleHost lets two hosts run and prune in a random order. After each command, the backups that the
// first host has promised must roll forward, and it must report no loss. Only a host with another store
// can take their log away, and the status of the first host is then not ok.
func TestStaleHost(t *testing.T) {
	testrun.Integration(t)
	server := pgtest.Start(t)
	first, last := siteRange(t, testrun.Pick(1, 4))
	isSample := *sitesFlag == "" && !testrun.Nightly()
	for number := first; number <= last; number++ {
		for i, d := range differences {
			for j, k := range kinds {
				isImpossible := k.isZOS() && (d.name == "no-archiving" || d.name == "another-store")
				if isImpossible || isSample && (d.name != "zero-window" || k.name != "multi-manual") {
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
}

// nextPeriod ends with an apply and a backup.
func (p *pair) nextPeriod(host hostConfig) {
	p.use(p.first)
	p.advance(stalePeriod + time.Minute)
	if p.isGroup() {
		p.must(p.sim("mqsc", p.members[0], "BACKUP CFSTRUCT(*)"))
		p.advance(time.Minute)
	}
	p.recordImages()
	p.command(host, "run --apply")
	p.use(host)
	p.backUp()
	if host.window >= p.first.window {
		p.covered = len(p.backups)
	}
	p.checkStatus()
}

// command runs a command line, whose own alarms do not matter.
func (p *pair) command(host hostConfig, line string) {
	p.use(host)
	_, err := p.mqhk(strings.Fields(line)...)
	p.note("# %.1000v", err)
}

// checkStatus compares the status of the first host with real recoveries.
func (p *pair) checkStatus() {
	p.use(p.first)
	status := p.status()
	hasLoss := finding.Has(status.Findings, finding.SegmentMissing)
	hasOtherStore := p.second.vault != p.first.vault

	begin := p.now().Add(-p.first.window)
	oldest := slices.IndexFunc(p.backups[:p.covered], func(b backup) bool { return b.started.After(begin) })
	switch {
	case hasLoss && !hasOtherStore:
		p.t.Fatal("false alarm")
	case oldest < 0 || p.rollsForward(p.backups[oldest]):
	case !hasOtherStore || status.State == "ok":
		p.t.Fatalf("the backup of %s does not roll forward, and the state is %s", p.backups[oldest].started, status.State)
	}

	since := status.Window.UsableSince
	usable := slices.IndexFunc(p.backups, func(b backup) bool { return !b.started.Before(since) })
	if !since.IsZero() && usable >= 0 && usable != oldest && !p.rollsForward(p.backups[usable]) {
		p.t.Fatalf("the backup of %s is reported as usable, but does not roll forward", p.backups[usable].started)
	}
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
