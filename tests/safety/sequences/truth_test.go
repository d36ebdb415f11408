package sequences

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var (
	truthRange = flag.String("truth-cases", "", "the `NUMBER` or FIRST-LAST numbers of the cases that TestTruth plays")
	truthKeep  = flag.String("truth-keep", "", "copy the site to this `directory` at each wrong answer of TestTruth")
)

const truthWindow = 2 * day

func TestTruth(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	faults := listFaults(t)
	playTruthCases(t, truthCases(t, testrun.Pick(3, 9)*len(faults), testrun.Pick(25, 1)), inTurn(faults, faults))
}

// Few cases of TestTruth have a recovery that fails before mqhk runs, so these have more.
func TestTruthOfFailedRecoveries(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	faults := []fault{
		{"multiplatforms", flipByte, []string{"EXTENT", "OFFSET"}},
		{"ibmi", flipByte, []string{"RECEIVER", "OFFSET"}},
	}
	playTruthCases(t, truthCases(t, testrun.Pick(8, 120), 1), inTurn(faults, listFaults(t)))
}

// Few cases of TestTruth have a failover after a fault that only the ledger remembers, so these have more.
func TestTruthOfFailovers(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	faults := []fault{
		{"multiplatforms", "lose-extent", []string{"EXTENT"}},
		{"multiplatforms", "restore", []string{"DIR"}},
		{"multiplatforms", flipByte, []string{"EXTENT", "OFFSET"}},
	}
	playTruthCases(t, truthCases(t, testrun.Pick(6, 120), 1), func(r *rand.Rand, n int) (truthSetup, []fault) {
		setup := drawTruthSetup(r, "multiplatforms")
		setup.keeps = oneOf(r, "window", setup.keeps)
		setup.isPair = true
		return setup, []fault{faults[(n-1)%len(faults)]}
	})
}

// drawCase returns the site and the faults of the case with the number n.
type drawCase func(r *rand.Rand, n int) (truthSetup, []fault)

// inTurn takes the faults in turn. Each fault is alone in the first of three rounds, and is followed by
// one of secondFaults in the other two.
func inTurn(faults, secondFaults []fault) drawCase {
	return func(r *rand.Rand, n int) (truthSetup, []fault) {
		chosen := []fault{faults[(n-1)%len(faults)]}
		if round := (n - 1) / len(faults); round%3 != 0 {
			chosen = append(chosen, drawSecondFault(r, secondFaults, chosen[0].Platform))
		}
		return drawTruthSetup(r, chosen[0].Platform), chosen
	}
}

func playTruthCases(t *testing.T, numbers []int, draw drawCase) {
	root := t.TempDir()
	name := t.Name()
	counts := tally{}
	for _, n := range numbers {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			r := testrun.Rand(n)
			setup, chosen := draw(r, n)
			s := newTruthSite(t, root, setup, r)
			s.counts = counts
			s.replay = fmt.Sprintf("MQHK_SEED=%s MQHK_INTEGRATION=1 go test ./tests/safety/sequences -run '%s$' -truth-cases %d", os.Getenv("MQHK_SEED"), name, n)
			s.play(chosen)
			if len(s.wrong) > 0 {
				s.fail("%+v with %q\n%s", s.setup, s.injected, strings.Join(s.wrong, "\n"))
			}
		})
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[name], name)
	}
}

// truthCases returns the numbers that -truth-cases names, or else those from 1 to last.
func truthCases(t *testing.T, last, step int) []int {
	first := 1
	if *truthRange != "" {
		from, to, _ := strings.Cut(*truthRange, "-")
		if _, err := fmt.Sscan(from+" "+cmp.Or(to, from), &first, &last); err != nil || first < 1 {
			t.Fatalf("-truth-cases %s: use NUMBER or FIRST-LAST, from 1", *truthRange)
		}
		step = 1
	}
	var numbers []int
	for n := first; n <= last; n += step {
		numbers = append(numbers, n)
	}
	return numbers
}

// The sample of TestTruth leaves most faults out, so this test notices a new one that cannot join.
func TestTruthInjectsEveryFault(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	root := t.TempDir()
	for i, f := range listFaults(t) {
		t.Run(f.Platform+"/"+f.Name, func(t *testing.T) {
			newTruthSite(t, root, truthSetup{platform: f.Platform, keeps: "window"}, testrun.Rand(i)).mustInject(f)
		})
	}
}

// truthSetup is what the cases that begin with the same history have in common.
type truthSetup struct {
	platform string
	keeps    string // what keeps the log of backups: window, note or nothing
	store    string // the strategy, if there is a store
	isPair   bool   // the queue manager has two instances, with a target for each
}

func drawTruthSetup(r *rand.Rand, platform string) truthSetup {
	if platform == "zos" { // it has no store, and must keep the log of some page set backup
		return truthSetup{platform: platform, keeps: oneOf(r, "window", "note")}
	}
	return truthSetup{
		platform: platform,
		keeps:    oneOf(r, "window", "window", "note", "nothing"),
		store:    oneOf(r, "", "", "", "", "conservative", "fast-startup", "aggressive"),
		isPair:   platform == "multiplatforms" && oneOf(r, true, false),
	}
}

// oneOf draws one of the values. Repeat a value to make it more likely.
func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// truthSite is one ledger with one queue manager or group.
type truthSite struct {
	operator
	test   *testing.T
	setup  truthSetup
	system truthSystem
	name   string // of the queue manager or group
	label  string // of its target, or of the target of its active instance
	rand   *rand.Rand

	backups            []dataBackup // oldest first
	lastRun            time.Time
	runBeforeRestore   time.Time  // the last run before the log was restored, or zero
	promisedSince      time.Time  // the date of usable backups at that run, or zero
	doubtsNote         bool       // that run has warned that the noted backup may belong to a discarded log
	needsLargerDisk    bool       // that run has warned that the oldest backups need one
	units              []string   // the numbers of the units of work that were opened
	injected           [][]string // each fault with its arguments
	hasFailedRecovery  bool       // the operator's own recovery has failed, even after a restore
	hasFailedChecksum  bool
	hasRecordedRestore bool     // an apply has found that the log has gone back
	wasSeenActive      bool     // a run has found the queue manager running since the last failover
	isPassiveLost      bool     // the instance that is not active does not answer
	wrong              []string // the wrong answers
}

type dataBackup struct {
	dir                  string
	started              time.Time
	mediaSegment         int // of the media recovery point at that time
	isNoted, wasPromised bool
	isDiscarded          bool // an older backup of data and log has been restored since
}

// newTruthSite returns a healthy site with some days of history. Sites with the same root and
// setup are copies of each other, and must not be used at the same time.
func newTruthSite(t *testing.T, root string, setup truthSetup, r *rand.Rand) *truthSite {
	root = filepath.Join(root, fmt.Sprintf("%s-%s-%s-%t", setup.platform, setup.keeps, setup.store, setup.isPair))
	s := &truthSite{test: t, setup: setup}
	if prepared, ok := preparedSites.Load(root); ok {
		*s = prepared.(truthSite)
		s.t = t
		s.test = t
		s.check(os.RemoveAll(root))
		s.copyTree(root+".prepared", root)
	} else {
		s.terminal = terminal{t: t, root: root}
		s.check(os.RemoveAll(root))
		s.prepare()
		s.copyTree(root, root+".prepared")
		preparedSites.Store(root, *s)
	}
	s.rand = r
	s.trace = slices.Clone(s.trace)
	s.backups = slices.Clone(s.backups)
	s.wrong = slices.Clone(s.wrong)
	return s
}

var preparedSites sync.Map // of truthSite, by directory

// copyTree keeps the modification times, which are part of a segment's fingerprint.
func (s *truthSite) copyTree(from, to string) {
	s.check(exec.CommandContext(s.test.Context(), "cp", "-Rp", from, to).Run())
}

func (s *truthSite) prepare() {
	s.counts = tally{}
	s.system = truthSystems[s.setup.platform]
	s.name = s.system.names()[0]
	s.write("mqhk.d/target.hcl", s.system.targetBlock(s.name))
	s.label = s.name
	if s.setup.isPair {
		s.label = instances[0]
	}
	window := `recovery_window = "0s"`
	if s.setup.keeps == "window" {
		window = fmt.Sprintf("recovery_window = %q", truthWindow)
	}
	tasks := s.system.install(s)
	s.write("mqhk.d/policy.hcl", fmt.Sprintf("policy \"nightly\" {\nmode = \"apply\"\n%s\n%s\n}", window, tasks))
	s.ask()
	for i := range 3 {
		s.takeBackup(s.setup.keeps == "note" && i == 1)
		s.passDay()
		s.ask("--apply")
	}
	s.compare("before the fault", true)
	s.takeBackup(false)
}

func (s *truthSite) play(faults []fault) {
	if oneOf(s.rand, true, false, false) {
		s.must(s.mqhk(local, "hold", s.label, "--reason", "case"))
	}
	s.passTime(1 + s.rand.IntN(2))
	s.mustInject(faults[0])
	for _, f := range faults[1:] {
		s.passTime(s.rand.IntN(2))
		if !s.inject(f) {
			s.counts["second faults that the first made impossible"]++
		}
	}
	s.passTime(s.rand.IntN(2))
	if s.setup.platform != "zos" && (s.hasFault(flipByte) || oneOf(s.rand, true, false, false, false)) {
		s.recoverQueue()
	}
	if oneOf(s.rand, true, false, false) { // the other instance is the first to see the fault
		s.failOver()
	}
	s.compare("after the fault", false, s.drawMode()...)

	s.system.clearMessages(s)
	s.failOver()
	s.do("advance", "10m")
	s.compare("without the messages", false, s.drawMode()...)

	s.repair()
	s.compare("after the repair", true, "--apply")
}

func (s *truthSite) drawMode() []string { return oneOf(s.rand, nil, []string{"--apply"}) }

func (s *truthSite) passTime(steps int) {
	for range steps {
		switch oneOf(s.rand, "work", "work", "work", "day", "weekend", "failover") {
		case "failover":
			s.failOver()
		case "work":
			s.system.writeLog(s)
		case "day":
			s.passDay()
			s.ask("--apply")
			s.takeBackup(false)
		case "weekend": // without runs
			s.do("advance", "30h")
			s.takeBackup(false)
			s.passDay()
		}
	}
}

func (s *truthSite) passDay() {
	s.system.writeLog(s)
	s.do("advance", "21h")
}

// takeBackup is the site's backup job. It does nothing if the queue manager does not run.
func (s *truthSite) takeBackup(isNoted bool) {
	if !s.isRunning() {
		return
	}
	s.do("advance", "1m")
	mediaSegment := s.readLog().media
	note := "pageset-backup"
	if s.setup.platform != "zos" {
		note = "data-backup"
		s.system.shutDown(s)
		defer s.restart()
	}
	if isNoted {
		s.must(s.mqhk(local, "note", note, s.label))
	}
	b := dataBackup{dir: s.newDir(), started: s.clock(), mediaSegment: mediaSegment, isNoted: isNoted}
	b.wasPromised = isUsable(b, s.promisedSince)
	if s.do("fault", s.name, "backup", b.dir).ok() {
		s.backups = append(s.backups, b)
	}
}

func isUsable(b dataBackup, since time.Time) bool { return !since.IsZero() && b.started.After(since) }

// answer is what mqhk says about the target after a run.
type answer struct {
	Name, State, Recoverable string
	Promises                 []struct{ Name, State string }
	Findings                 []struct{ Object, Severity, Code, Message string }
	Window                   struct {
		UsableSince time.Time `json:"usable_since"`
	}
	inReport, promise string
}

func (a answer) hasFinding(code string) bool {
	for _, f := range a.Findings {
		if f.Code == code {
			return true
		}
	}
	return false
}

// ask makes a run with the given flags, and returns what its report and the status say.
func (s *truthSite) ask(flags ...string) answer {
	if s.setup.isPair { // a transcript allows only a dry run
		s.wasSeenActive = s.wasSeenActive || s.isRunning()
		s.writeInstances()
		s.mqhk(local, "run", "--log-level", "error", "--target", s.passiveLabel())
	}
	report := s.mqhk(local, append([]string{"run", "--log-level", "error", "--target", s.label}, flags...)...)
	var status struct{ Targets []answer }
	s.decode(s.mqhk(local, "status", "--format", "json"), &status)
	a := status.Targets[slices.IndexFunc(status.Targets, func(a answer) bool { return a.Name == s.label })]
	column := regexp.MustCompile(`(?m)^` + s.label + ` .*  (yes|after restore|unverified|unknown|NO)\b`).FindStringSubmatch(report.stdout)
	if column == nil {
		s.fail("the report has no column RECOVERABLE:\n%s%s", report.stdout, report.stderr)
	}
	a.inReport = strings.ReplaceAll(strings.ToLower(column[1]), " ", "-")
	for _, p := range a.Promises {
		if p.Name == "recoverable" {
			a.promise = p.State
		}
	}
	s.lastRun = s.clock()
	s.promisedSince = a.Window.UsableSince
	for i, b := range s.backups {
		// An operator who is told that the log has gone back knows that the earlier promises have ended.
		isStillPromised := b.wasPromised && !a.hasFinding("recovery-point-went-back")
		s.backups[i].wasPromised = isStillPromised || isUsable(b, s.promisedSince)
	}
	s.trace = append(s.trace, fmt.Sprintf("# %s at %s; usable since %s", a.Recoverable, s.clock().Format(simTime), s.promisedSince.Format(simTime)))
	s.hasRecordedRestore = s.hasRecordedRestore || slices.Contains(flags, "--apply") && a.hasFinding("recovery-point-went-back")
	s.doubtsNote = a.hasFinding("note-position-unknown")
	s.needsLargerDisk = false
	for _, f := range a.Findings {
		if f.Code == "no-room-to-restore" && f.Object == "recovery window" {
			s.needsLargerDisk = true
		}
		s.hasFailedChecksum = s.hasFailedChecksum || strings.Contains(f.Message, "since mqhk recorded its checksum")
		s.trace = append(s.trace, fmt.Sprintf("#   %s %s: %.300q", f.Severity, f.Code, f.Message))
	}
	return a
}

var promiseOf = map[string]string{"yes": "kept", "after-restore": "kept", "no": "broken", "unverified": "unverified", "unknown": "unproved"}

// compare makes a run, and compares its answer with real recoveries.
func (s *truthSite) compare(stage string, isRepaired bool, flags ...string) {
	a := s.ask(flags...)
	wrong := func(class string, detail any) {
		s.counts["WRONG: "+class]++
		s.wrong = append(s.wrong, fmt.Sprintf("WRONG %s: %s: %v", stage, class, detail))
		s.keep(stage)
	}
	if a.inReport != a.Recoverable || a.promise != promiseOf[a.Recoverable] {
		wrong("the answers differ", fmt.Sprintf("report %s, status %s, promise %s", a.inReport, a.Recoverable, a.promise))
	}
	if a.Recoverable == "no" && a.State != "critical" {
		wrong("no, but not critical", a.State)
	}

	truth := s.tryRecoveries(a.Recoverable != "yes")
	s.counts[fmt.Sprintf("%s: %s, recovered: %t", s.setup.platform, a.Recoverable, truth.failure == nil)]++
	isHidden := s.hasHiddenFault()
	if truth.promisedFailure != nil && !isHidden {
		wrong("a promised backup does not roll forward", truth.promisedFailure)
	}
	switch {
	case truth.failure != nil && promiseOf[a.Recoverable] == "kept" && (isHidden || s.isCheckpointFault(truth.failure)):
		s.counts["answers excused by a hidden fault"]++
	case truth.failure != nil && !isRepaired && s.isCutOff(a, truth.failure):
		s.counts["recoveries without connectivity"]++
	case truth.failure != nil && promiseOf[a.Recoverable] == "kept":
		wrong("yes, but a recovery fails", truth.failure)
	case truth.failure != nil:
	case a.Recoverable == "no" && a.hasFinding("segment-damaged") && !isRepaired && s.isReportedCorrupt(s.readLog().media):
		// MQ names only the segment, so mqhk cannot know that the images lie after the corrupt byte.
		s.counts["images in a corrupt segment"]++
	case a.Recoverable == "no" && s.hasLogOfAnyBackup():
		wrong("no, but every recovery works", a.Findings)
	case a.Recoverable == "unverified" && !s.hasFault(loseTape):
		wrong("unverified, although mqhk can look", a.Findings)
	case a.Recoverable == "unknown" && isRepaired:
		wrong("unknown at a healthy site", a.Findings)
	}
}

func (s *truthSite) keep(stage string) {
	if *truthKeep == "" {
		return
	}
	dir := filepath.Join(*truthKeep, s.test.Name(), strings.ReplaceAll(stage, " ", "-"))
	s.check(os.MkdirAll(dir, 0o700))
	s.copyTree(s.root, dir)
}
