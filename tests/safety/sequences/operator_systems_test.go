package sequences

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// systemKind is what the operator does differently on each platform.
type systemKind interface {
	platform() string
	names() []string // of the two targets
	hasStore() bool

	targetBlock(name string) string
	storeBlock(path string) string
	tasks(p policy, selection, retention string) string

	create(o *operator)
	read(o *operator, t *target, e *sim.Estate, status sim.ManagerStatus) systemState
	work(o *operator, t *target)
	backUp(o *operator, t *target) // moves the media recovery point
	stop(o *operator, t *target)
	start(o *operator, t *target) bool
	damageObject(o *operator, t *target)
	recoverObject(o *operator, t *target) bool
	fill(o *operator, t *target, percent int)
	free(o *operator, t *target)
	// drill crashes and damages the target, follows docs/will-not-start.md, and reports
	// whether the committed messages are back.
	drill(o *operator, t *target) bool
}

var systemKinds = []systemKind{distributed{platforms[0]}, distributed{platforms[1]}, mainframe{}}

// systemState is the simulator's view of a target.
type systemState struct {
	running         bool
	usedBytes       int64
	usedPercent     int
	logs            map[string]logState // by queue manager
	structureBackup time.Time
	backedUp        time.Time // z/OS: the older of the last structure and page set backups
}

type logState struct {
	segments       []int // on the system, oldest first
	restart, media int   // the oldest segments that these recoveries need
	pageSets       []int // z/OS: the first archive log after each noted backup, oldest first
}

// keptFrom returns the oldest segment that a policy keeps on the system.
func (l logState) keptFrom(p policy) int {
	newest := slices.Max(append([]int{0}, l.segments...))
	from := newest + 1 - p.keepNewest
	if l.pageSets != nil {
		from++ // keep_newest includes the current active log
		return min(from, l.pageSets[max(len(l.pageSets)-p.keptGenerations(), 0)])
	}
	switch p.strategy {
	case "conservative":
		return min(from, l.restart, l.media)
	case "fast-startup":
		return min(from, l.restart)
	}
	return min(from, newest)
}

func (s systemState) needsStore() bool {
	for _, log := range s.logs {
		if log.pageSets == nil && log.segments[0] > min(log.restart, log.media) {
			return true
		}
	}
	return false
}

func (o *operator) readEstate() {
	ctx := context.Background()
	e, err := sim.OpenReadOnly(ctx, o.path("estate"))
	o.check(err)
	defer func() { o.check(e.Close(ctx)) }()
	o.now = e.Now()
	for i, status := range e.Status().QueueManagers {
		o.targets[i].systemState = o.kind.read(o, o.targets[i], e, status)
	}
}

// distributed is IBM i or Multiplatforms.
type distributed struct{ commands *platform }

func (d distributed) platform() string { return d.commands.name }
func (distributed) names() []string    { return []string{"QM1", "QM2"} }
func (distributed) hasStore() bool     { return true }

func (d distributed) targetBlock(name string) string { return queueManagerBlock(name, d.platform()) }

func queueManagerBlock(name, platform string) string {
	return fmt.Sprintf(`queue_manager %q {
platform = %q
zone = "UTC"
connection "sim" { estate = "../estate" }
}`, name, platform)
}

func (d distributed) storeBlock(path string) string {
	return fmt.Sprintf(`store "vault" {
kind = "directory"
path = "../%s"
same_filesystem = true
encryption_identity = file("store.key")
%s
}`, path, d.commands.storeSetting)
}

func (d distributed) tasks(p policy, selection, retention string) string {
	saving := "store = \"vault\"\nunsaved = \"save\""
	if p.strategy == "conservative" {
		saving = `unsaved = "delete"`
	}
	return fmt.Sprintf("task %q \"logs\" {\n%s\n%s\n%s\nconfig { record_images = %t }\n}", d.commands.plugin, selection, retention, saving, p.recordsImages)
}

// sim runs one of the platform's commands, which are written for QM1, on a target.
func (distributed) sim(o *operator, t *target, command []string) result {
	args := slices.Clone(command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "QM1", t.name)
	}
	return o.sim(local, args...)
}

func (d distributed) create(o *operator) {
	for i, t := range o.targets {
		args := []string{"init", t.name, "--platform", d.platform()}
		if i == 0 {
			args = append(args, "--no-sync", "--start", "2026-01-05T10:00:00")
		}
		o.must(o.sim(local, append(args, d.commands.init...)...))
		d.work(o, t)
	}
	o.must(o.mqhk(local, "run"))
	o.must(o.mqhk(local, "run", "--apply"))
	for _, t := range o.targets {
		d.work(o, t)
	}
}

func (distributed) read(o *operator, _ *target, e *sim.Estate, status sim.ManagerStatus) systemState {
	state := systemState{running: strings.EqualFold(status.State, "running")}
	var log logState
	if status.Log != nil {
		files, err := filepath.Glob(filepath.Join(status.Log.Path, "S*.LOG"))
		o.check(err)
		log = logState{segments: segmentNumbers(files...), restart: segmentNumber(status.Log.Restart), media: segmentNumber(status.Log.Media)}
		disk := quota.Disk{Dir: o.path("estate", "systems", status.System, "var", "mqm")}
		state.usedBytes = disk.Used()
	} else {
		m, err := e.IBMiManager(status.Name)
		o.check(err)
		log = logState{restart: segmentNumber(status.Startup.Receiver), media: segmentNumber(status.Media.Receiver)}
		for _, r := range m.Receivers {
			log.segments = append(log.segments, segmentNumber(r.Name))
		}
		state.usedBytes = m.System().Used()
	}
	if status.Free != nil {
		state.usedPercent = int(100 * state.usedBytes / (state.usedBytes + *status.Free))
	}
	state.logs = map[string]logState{status.Name: log}
	return state
}

// segmentNumber returns -1 if the queue manager names no segment, as IBM i does for a
// receiver that is not on the system.
func segmentNumber(name string) int {
	numbers := segmentNumbers(name)
	if len(numbers) == 0 {
		return -1
	}
	return numbers[0]
}

// work writes two or three segments, at any time of day. It uses few large messages, which
// is cheaper than the bundled workloads.
func (d distributed) work(o *operator, t *target) {
	profile := workload.Profile{
		Name: "steady", Messages: workload.Messages{Persistent: 30 * 24 * 60},
		Hours: slices.Repeat([]float64{1}, 24), Weekend: 1,
		Sizes:    workload.Distribution{Min: 19000, Typical: 20000, Max: 21000},
		UnitSize: workload.Distribution{Min: 1, Typical: 1, Max: 2},
		Queues: []workload.Queue{
			{Name: "ORDERS", Share: 30, MeanWait: workload.Duration(time.Second)},
			{Name: damagedQueue, Share: 1, MeanWait: workload.Duration(time.Second), MinDepth: 1},
		},
	}
	o.trace = append(o.trace, "# a minute of workload on "+t.name)
	ctx := context.Background()
	e, err := sim.Open(ctx, o.path("estate"))
	o.check(err)
	o.check(e.SetWorkload(t.name, profile, uint64(e.Now().Unix())))
	_, err = e.Advance(ctx, time.Minute, nil)
	o.check(err)
	o.check(e.StopWorkload(t.name))
	o.check(e.Close(ctx))
	if d.platform() == "multiplatforms" { // a checkpoint moves the restart point
		o.sim(local, "control", "--", "rcdmqimg", "-m", t.name, "-t", "qmgr")
	}
}

func (d distributed) backUp(o *operator, t *target) {
	before := t.logs[t.name].media
	r := d.sim(o, t, d.commands.images)
	if t.limited || t.objectDamaged {
		return
	}
	o.must(r)
	o.readEstate()
	if t.logs[t.name].media != before { // mqhk sees only the segment of a recovery point
		t.imaged = o.now
	}
}

func (d distributed) stop(o *operator, t *target) { d.sim(o, t, d.commands.stop) }

func (d distributed) start(o *operator, t *target) bool {
	if d.sim(o, t, d.commands.start).ok() {
		return true
	}
	for _, recovery := range []string{"restart", "media"} {
		o.mqhk(local, "archive", "restore", t.name, "--for", recovery)
		if d.sim(o, t, d.commands.start).ok() {
			return true
		}
	}
	return false
}

func (distributed) damageObject(o *operator, t *target) {
	o.must(o.sim(local, "fault", t.name, "damage", damagedQueue))
}

func (d distributed) recoverObject(o *operator, t *target) bool {
	o.mqhk(local, "archive", "restore", t.name, "--for", "media")
	return d.sim(o, t, d.commands.recreate).ok()
}

func (d distributed) fill(o *operator, t *target, percent int) {
	freeKB := int(t.usedBytes) / 1024 * (100 - percent) / percent
	o.must(o.sim(local, "fault", t.name, d.commands.diskFault, strconv.Itoa(freeKB)))
}

func (d distributed) free(o *operator, t *target) {
	o.must(o.sim(local, "fault", t.name, d.commands.diskFault, "none"))
	if d.platform() == "ibmi" { // fails unless journaling has stopped
		o.sim(local, "cl", t.name, "SNDRPY MSGQ(QSYS/QSYSOPR) RPY(R)")
	}
}

func (d distributed) drill(o *operator, t *target) bool {
	if t.limited { // the manual says to enlarge a disk that is too small for a restore
		d.free(o, t)
	}
	want := o.must(o.sim(local, "messages", t.name)).stdout
	if !strings.Contains(want, damagedQueue) {
		o.fail("%s has no messages to recover", damagedQueue)
	}
	d.damageObject(o, t)
	o.must(o.sim(local, "fault", t.name, "crash"))
	if !d.start(o, t) {
		return false
	}
	return d.recoverObject(o, t) && o.sim(local, "messages", t.name).stdout == want
}
