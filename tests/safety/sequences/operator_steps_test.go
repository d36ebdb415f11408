package sequences

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
)

const day = 24 * time.Hour

// operator edits the configuration and the environment of one host with two targets.
type operator struct {
	terminal
	configuration
	kind    systemKind
	targets []*target
	counts  tally
	skip    func()    // ends the sequence without a failure
	step    int       // number of steps begun
	now     time.Time // of the estate

	agentStep int       // the last step in which the agent ran, or 0
	agentEnd  time.Time // of that step

	storeDamaged bool // copies may be out of reach, even with the right configuration

	wasAggressive bool // the strategy has been aggressive at some step
}

// local is the operator's host.
var local = host{".", "state"}

type operatorStep struct {
	weight   int
	run      func(o *operator, variant string)
	variants []string
}

var (
	bothTargets = []string{"1", "2"}
	anyFile     = []string{"target1", "target2", "target2", "policy", "strict", "store", "key", "key"}
)

// edits are the steps of a normal working day.
var edits = map[string]operatorStep{
	"work":       {4, (*operator).work, bothTargets},
	"images":     {3, (*operator).images, bothTargets},
	"mode":       {3, (*operator).setMode, []string{"plan", "apply"}},
	"strategy":   {2, (*operator).setStrategy, []string{"conservative", "fast-startup", "with-images", "aggressive"}},
	"schedule":   {2, (*operator).setSchedule, []string{"hourly", "hourly", "daily", "none"}},
	"blackout":   {3, (*operator).setBlackout, []string{"on", "on", "on", "off"}},
	"rotate-key": {1, (*operator).rotateKey, nil},
	"strict": {4, (*operator).setStrict, []string{
		"all:scheduled", "all:unscheduled", "all:plan", "newest:scheduled", "newest:unscheduled",
		"strategy:scheduled", "strategy:unscheduled", "none",
	}},
}

// mishaps are the steps that need a repair, and the repair, which is never drawn from here.
var mishaps = map[string]operatorStep{
	"remove":      {2, (*operator).removeFile, anyFile},
	"rename":      {1, (*operator).renameFile, anyFile},
	"empty":       {1, (*operator).emptyFile, anyFile},
	"truncate":    {1, (*operator).truncateFile, anyFile},
	"overwrite":   {2, (*operator).overwriteFile, []string{"target2", "policy", "store", "key", "key", "key"}},
	"exclude":     {1, (*operator).exclude, bothTargets},
	"retire":      {1, (*operator).retire, bothTargets},
	"move-store":  {1, (*operator).moveStore, nil},
	"lose-copies": {3, (*operator).loseCopies, []string{"all", "unmount", "one", "content"}},
	"stop":        {3, (*operator).stop, bothTargets},
	"damage":      {3, (*operator).damageObject, bothTargets},
	"fill-disk":   {3, (*operator).fillDisk, []string{"1:100", "2:100", "1:96", "2:96", "1:85"}},
	"repair":      {0, (*operator).repair, nil},
}

// periods are the steps in which mqhk runs, or time passes.
var periods = map[string]operatorStep{
	"cron":    {6, (*operator).cron, nil},
	"dry-run": {1, (*operator).dryRun, nil},
	"by-hand": {1, (*operator).byHand, nil},
	"agent":   {6, (*operator).agent, []string{"6m", "6m", "30m", "70m", "70m", "night", "new-key"}},
	"idle":    {2, (*operator).idle, []string{"2h", "20h", "30h", "30h", "170h"}},
}

// newOperator returns a healthy site that cron has served. Media recovery depends on the
// store, and the next apply has segments to delete.
func newOperator(t *testing.T, kind systemKind, root string, counts tally) *operator {
	o := &operator{t: t, root: root, kind: kind, counts: counts, skip: t.SkipNow}
	o.configuration = configuration{
		nightly:   policy{name: "nightly", mode: "apply", strategy: "fast-startup", targets: "*", period: day, generations: 1},
		storePath: "vault", keys: []string{firstKey},
		damage: map[string]damage{}, written: map[string]string{},
	}
	if !kind.hasStore() {
		o.nightly.strategy = "conservative" // fast-startup migrates archive logs
	}
	for i, name := range kind.names() {
		o.targets = append(o.targets, &target{name: name, file: "target" + strconv.Itoa(i+1), runs: map[string]run{}, failedApply: map[string]bool{}})
	}
	o.setUp(t, func() {
		o.writeConfiguration()
		kind.create(o)
	})
	o.writeConfiguration()
	o.readEstate()
	for _, t := range o.targets {
		if kind.platform() == "multiplatforms" { // setUp has replaced the log directory with a copy
			o.must(o.mqhk(local, "target", "accept", t.name))
		}
		t.imaged = o.now
		t.runs[o.nightly.name] = run{at: o.now.Add(-time.Hour)}
		t.contacted = o.now
		t.wrongAt = -1
		t.faultAt = -1
		t.alarmHistory = alarmHistory{lastOK: o.now, reported: map[string]bool{}, makeUpUntil: map[string]time.Time{}}
		t.generations = firstGenerations
		if counts["sequences"] > 0 { // the first sequence has recovered this site
			t.drilled = o.situation(t)
		}
	}
	counts["sequences"]++
	return o
}

func (o *operator) target(number string) *target {
	n, err := strconv.Atoi(number)
	o.check(err)
	return o.targets[n-1]
}

func (o *operator) work(number string) {
	if t := o.target(number); t.running {
		o.kind.work(o, t)
	}
}

func (o *operator) images(number string) {
	if t := o.target(number); t.running {
		o.kind.backUp(o, t)
	}
}

func (o *operator) setMode(mode string) {
	o.nightly.mode = mode
	o.writeConfiguration()
}

func (o *operator) setStrategy(name string) {
	o.nightly.strategy = name
	o.wasAggressive = o.wasAggressive || name == "aggressive"
	o.nightly.recordsImages = name == "with-images"
	if name == "with-images" {
		o.nightly.strategy = "fast-startup"
	}
	if !o.kind.hasStore() && name != "aggressive" {
		o.nightly.strategy = "conservative"
	}
	o.writeConfiguration()
}

func (o *operator) setSchedule(name string) {
	o.nightly.period = map[string]time.Duration{"hourly": time.Hour, "daily": day}[name]
	o.writeConfiguration()
}

// setBlackout starts a change freeze for today and tomorrow, or ends it.
func (o *operator) setBlackout(state string) {
	o.nightly.blackoutEnd = time.Time{}
	if state == "on" {
		o.nightly.blackoutEnd = o.now.Truncate(day).Add(2 * day)
	}
	o.writeConfiguration()
}

func (o *operator) setStrict(variant string) {
	rule, when, _ := strings.Cut(variant, ":")
	strict := policy{name: "strict", mode: "apply", strategy: "conservative", targets: o.targets[0].name, period: day, generations: 1}
	if o.kind.hasStore() {
		strict.strategy = "fast-startup"
	}
	switch rule {
	case "all":
		strict.keepNewest = 1000
	case "newest":
		strict.keepNewest = 6
	case "strategy":
		strict.strategy = "conservative"
		strict.generations = 2
	}
	switch when {
	case "unscheduled":
		strict.period = 0
	case "plan":
		strict.mode = "plan"
	}
	if o.damage["strict"] != intact {
		return
	}
	o.strict = &strict
	if rule == "none" {
		o.strict = nil
	}
	o.writeConfiguration()
}

// rotateKey follows docs/guides/stores.md.
func (o *operator) rotateKey(string) {
	o.keys = append([]string{newKey()}, o.keys...)
	o.writeConfiguration()
}

func (o *operator) exclude(number string) {
	o.nightly.exclude = o.target(number).name
	o.writeConfiguration()
}

// spoil calls change with the path of a file, if the file is intact.
func (o *operator) spoil(file string, result damage, change func(path string)) {
	if o.written[file] == "" || o.damage[file] != intact {
		return
	}
	change(configPath(file))
	o.damage[file] = result
}

func (o *operator) removeFile(file string) { o.spoil(file, lost, o.remove) }

func (o *operator) renameFile(file string) {
	o.spoil(file, lost, func(path string) { o.rename(path, path+".bak") })
}

func (o *operator) emptyFile(file string) {
	o.spoil(file, lost, func(path string) { o.write(path, "") })
}

func (o *operator) truncateFile(file string) {
	o.spoil(file, invalid, func(path string) { o.write(path, o.written[file][:40]) })
}

func (o *operator) overwriteFile(file string) {
	if file != "key" {
		o.spoil(file, invalid, func(path string) { o.write(path, "To do: renew the certificates") })
		return
	}
	o.spoil(file, lost, func(path string) {
		key := newKey()
		o.write(path, key)
		o.keys = append(o.keys, key) // the repair keeps it, for the copies that are made meanwhile
	})
}

// retire takes a target out of service.
func (o *operator) retire(number string) {
	t := o.target(number)
	o.removeFile(t.file)
	r := o.mqhk(local, "target", "retire", t.name, "--keep-copies", "--apply")
	if o.canRun() && !t.retired && o.damage["policy"] == intact {
		o.must(r)
	}
	t.retired = t.retired || r.ok()
}

// moveStore changes the path of the store, and forgets to move the copies.
func (o *operator) moveStore(string) {
	for _, t := range o.targets {
		t.lostFor = t.recoveryPoints()
	}
	o.storePath = "elsewhere"
	o.storeDamaged = true
	o.writeConfiguration()
}

// loseCopies damages the store or, on z/OS, the archive logs.
func (o *operator) loseCopies(how string) {
	for _, t := range o.targets {
		t.damageUnseen = true
		t.lostFor = t.recoveryPoints()
	}
	if !o.kind.hasStore() {
		loseArchiveLogs(o, o.targets[0])
		return
	}
	o.storeDamaged = true
	first := o.targets[0]
	copies := o.copies(first)
	if len(copies) == 0 {
		return
	}
	switch newest := copies[len(copies)-1]; how {
	case "all":
		o.remove(o.storePath)
	case "unmount":
		o.remove("unmounted")
		o.rename(o.storePath, "unmounted")
		o.mkdir(o.storePath)
	case "one":
		o.remove(newest)
	case "content":
		info, err := os.Stat(o.path(newest))
		o.check(err)
		o.trace = append(o.trace, "shred --exact "+newest)
		o.check(os.Remove(o.path(newest)))
		o.check(os.WriteFile(o.path(newest), make([]byte, info.Size()), info.Mode()))
		first.unreadUntil = o.now.Add(7 * day)
	}
}

// copies returns the content files of a target in the configured store.
func (o *operator) copies(t *target) []string {
	files, err := filepath.Glob(o.path(o.storePath, t.name+".qm", "*.age"))
	o.check(err)
	for i, file := range files {
		files[i], err = filepath.Rel(o.root, file)
		o.check(err)
	}
	return files
}

func (o *operator) stop(number string) {
	if t := o.target(number); t.running {
		o.kind.stop(o, t)
	}
}

func (o *operator) damageObject(number string) {
	if t := o.target(number); t.running && !t.limited && !t.objectDamaged {
		o.kind.damageObject(o, t)
		t.objectDamaged = true
	}
}

func (o *operator) fillDisk(variant string) {
	number, text, _ := strings.Cut(variant, ":")
	percent, err := strconv.Atoi(text)
	o.check(err)
	t := o.target(number)
	t.limited = true
	o.kind.fill(o, t, percent)
}

// repair undoes all mishaps. New media images end the need for copies that are gone.
func (o *operator) repair(string) {
	for file := range o.damage {
		o.written[file] = "damaged"
	}
	clear(o.damage)
	o.nightly.exclude = ""
	o.storePath = "vault"
	o.writeConfiguration()
	for _, t := range o.targets {
		if t.limited {
			o.kind.free(o, t)
			t.limited = false
		}
		if t.archivesLost {
			restoreArchiveLogs(o)
			t.archivesLost = false
		}
	}
	o.readSystems()
	for _, t := range o.targets {
		if !t.running {
			o.mustRecover(t, o.kind.start)
		}
		if t.objectDamaged {
			o.mustRecover(t, o.kind.recoverObject)
			t.objectDamaged = false
		}
		if o.storeDamaged || o.needsBackup(t) {
			o.kind.backUp(o, t)
		}
	}
	if o.storeDamaged {
		o.remove("vault")
		for _, t := range o.targets { // the remedy of store-unreadable
			o.mkdir("vault/" + t.name + ".qm")
		}
	}
	o.storeDamaged = false
}

// mustRecover makes a recovery. If the log for that is only in the store, and the store is
// damaged, the sequence cannot go on.
func (o *operator) mustRecover(t *target, recovery func(*operator, *target) bool) {
	if recovery(o, t) {
		return
	}
	if o.storeDamaged {
		o.counts["sequences that ended early: the operator destroyed the log for a recovery"]++
		o.skip()
	}
	o.fail("%s cannot be recovered after the repair", t.name)
}

func (o *operator) cron(string) {
	o.housekeep(visit{applies: true}, func() { o.mqhk(local, "run", "--apply") })
}

func (o *operator) dryRun(string) {
	o.housekeep(visit{}, func() { o.mqhk(local, "run") })
}

// byHand applies a bundled policy to the first target.
func (o *operator) byHand(string) {
	o.housekeep(visit{applies: true, bundled: true}, func() {
		o.mqhk(local, "run", "--apply", "--policy", bundledPolicy.name, "--target", o.targets[0].name)
	})
}

// agent runs the agent for a while. For "night", it is started shortly before 02:00.
func (o *operator) agent(period string) {
	switch period {
	case "night":
		const start = time.Hour + 55*time.Minute
		next := o.now.Add(-start).Truncate(day).Add(day + start)
		o.idle(next.Sub(o.now).String())
		o.readSystems()
		period = "12m"
	case "new-key":
		o.replaceKeyUnderAgent()
		return
	}
	o.housekeep(visit{applies: true, agent: true}, func() { o.mqhk(local, "sim", "--estate", o.path("estate"), "advance", period, "--agent") })
}

// replaceKeyUnderAgent overwrites the key file after the agent has read it.
func (o *operator) replaceKeyUnderAgent() {
	app := mqhktest.NewApp()
	app.ConfigPath = o.path("mqhk.d")
	app.StateDir = o.path(local.state)
	overwrite := func(context.Context) error {
		o.overwriteFile("key")
		return nil
	}
	simulation := mqhktest.AgentSimulation{
		App: app, Estate: o.path("estate"), Until: o.now.Add(65 * time.Minute),
		Jobs:  []mqhktest.ExternalJob{{At: o.now.Add(time.Minute), Run: overwrite, KeepOpen: true}},
		OnRun: func(daemon.ScheduledRun, record.Record) error { return nil },
	}
	o.housekeep(visit{applies: true, agent: true}, func() {
		o.trace = append(o.trace, "# the agent runs for 65 minutes; after the first minute:")
		if err := simulation.Run(context.Background()); err != nil {
			o.trace = append(o.trace, "# the agent failed: "+err.Error())
		}
	})
}

// idle lets time pass without cron and without the agent.
func (o *operator) idle(period string) { o.must(o.sim(local, "advance", period)) }
