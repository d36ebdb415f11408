package sequences

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// mainframe is z/OS, with a queue-sharing group and a stand-alone queue manager.
type mainframe struct{}

const (
	group            = "QSG1"
	standAlone       = "MQ02"
	activeLogs       = 4
	busyQueue        = "WORK"
	keptQueue        = "REPORTS"
	firstGenerations = 3 // page set backups of a new site
	backupsFile      = "page-set-backups.json"
)

// members returns the queue managers of a target. The first runs the applications, and
// the last takes the structure backups.
func members(target string) []string {
	if target == group {
		return []string{"QM01", "QMBK"}
	}
	return []string{target}
}

func (mainframe) platform() string         { return "zos" }
func (mainframe) names() []string          { return []string{group, standAlone} }
func (mainframe) hasStore() bool           { return false }
func (mainframe) storeBlock(string) string { return "" }

func (mainframe) targetBlock(name string) string {
	if name != group {
		return queueManagerBlock(name, "zos")
	}
	return `sharing_group "QSG1" {
members = ["QM01", "QMBK"]
backup_queue_manager = "QMBK"
zone = "UTC"
connection "sim" { estate = "../estate" }
}`
}

func (mainframe) tasks(p policy, selection, retention string) string {
	text := fmt.Sprintf(`task "archive" "logs" {
%s
%s
unsaved = "delete"
allow = ["delete-archive-logs"]
config {
page_set_generations = %d
structure_interval = "1d"
}
}`, selection, retention, p.generations)
	if p.targets == "*" && p.exclude != group {
		text = "task \"cfbackup\" \"structures\" {\ntargets = [\"zos/QSG1\"]\nconfig { interval = \"1d\" }\n}\n" + text
	}
	return text
}

func (z mainframe) create(o *operator) {
	logs := []string{"--platform", "zos", "--log-size", "64KiB", "--active-logs", strconv.Itoa(activeLogs), "--maxarch", "1000"}
	o.must(o.sim(local, append([]string{
		"init", group, "--members", "QM01", "--backup-member", "QMBK", "--no-sync", "--start", "2026-01-01T10:00:00",
		"--structure-size", "4MiB", "--dsblock", "8KiB", "--smds-primary", "1MiB",
	}, logs...)...))
	o.must(o.sim(local, append([]string{"init", standAlone}, logs...)...))
	o.must(o.sim(local, "mqsc", "QM01", "ALTER CFSTRUCT(APP1) RECAUTO(NO)"))
	for _, queue := range []string{busyQueue, keptQueue} {
		o.must(o.sim(local, "mqsc", "QM01", "DEFINE QLOCAL("+queue+") QSGDISP(SHARED) CFSTRUCT(APP1)"))
		o.must(o.sim(local, "mqsc", standAlone, "DEFINE QLOCAL("+queue+")"))
	}
	o.write(backupsFile, "{}")
	for range firstGenerations {
		o.idle("24h")
		for _, t := range o.targets {
			z.work(o, t)
			z.work(o, t)
			z.backUp(o, t)
		}
	}
	o.idle("20m")
	o.must(o.mqhk(local, "run"))
}

// pageSetBackups is the operator's own list of noted backups. It is a file, because the
// first ones are taken when the site is created.
type pageSetBackups map[string][]pageSetBackup // by queue manager

type pageSetBackup struct {
	At          time.Time
	NextArchive int
}

func (mainframe) backups(o *operator) pageSetBackups {
	data, err := os.ReadFile(o.path(backupsFile))
	o.check(err)
	var all pageSetBackups
	o.check(json.Unmarshal(data, &all))
	return all
}

// archiveLogs returns the data sets of both copies of a queue manager's archive logs.
func archiveLogs(o *operator, member string) []string {
	files, err := filepath.Glob(o.path("estate/systems/*/dasd/MQ." + member + ".ARC?.*.A[0-9]*"))
	o.check(err)
	return files
}

func (z mainframe) read(o *operator, t *target, _ *sim.Estate, status sim.ManagerStatus) systemState {
	state := systemState{running: true, logs: map[string]logState{}}
	if t.refusesWork {
		state.usedPercent = 100
	}
	backups := z.backups(o)
	for _, m := range status.ZOS.Members {
		state.running = state.running && m.State == zos.MemberActive
		var pageSets []int
		for _, b := range backups[m.Name] {
			pageSets = append(pageSets, b.NextArchive)
			state.backedUp = b.At
		}
		// A run deletes one of the two copies, so each copy counts as a log.
		for _, file := range archiveLogs(o, m.Name) {
			dataSet := filepath.Base(file)
			name := dataSet[:len("MQ.QM01.ARC1")]
			number, err := strconv.Atoi(filepath.Ext(dataSet)[len(".A"):])
			o.check(err)
			state.logs[name] = logState{segments: append(state.logs[name].segments, number), pageSets: pageSets}
		}
	}
	for _, s := range status.ZOS.Structures {
		if s.Name == "APP1" {
			state.structureBackup = s.BackupTime
			state.backedUp = slices.MinFunc([]time.Time{state.backedUp, s.BackupTime}, time.Time.Compare)
		}
	}
	return state
}

// work fills two active logs, and leaves one more message to recover. It fails if the logs are full.
func (mainframe) work(o *operator, t *target) {
	member := members(t.name)[0]
	o.trace = append(o.trace, "# an application puts and gets messages on "+member)
	ctx := context.Background()
	e, err := sim.Open(ctx, o.path("estate"))
	o.check(err)
	application := e.Group(t.name).Connect(member)
	for i := 0; i < 8 && err == nil; i++ {
		err = application.Put(ctx, busyQueue, engine.Message{Persistent: true, Body: make([]byte, 15<<10)})
		if err == nil {
			_, err = application.Get(ctx, busyQueue)
		}
	}
	if err == nil {
		err = application.Put(ctx, keptQueue, engine.Message{Persistent: true, Body: []byte(e.Now().String())})
	}
	o.check(e.Close(ctx))
	t.refusesWork = err != nil
	if !t.limited {
		o.check(err)
	}
}

// backUp is the site's backup job: it notes a page set backup, and backs up the structures.
func (z mainframe) backUp(o *operator, t *target) {
	if t.limited || t.objectDamaged {
		return
	}
	for _, member := range members(t.name) { // backups at the same checkpoint are one generation
		o.must(o.sim(local, "mqsc", member, "ARCHIVE LOG"))
	}
	if t.name == group {
		o.must(o.sim(local, "mqsc", "QMBK", "BACKUP CFSTRUCT(*)"))
		o.idle("1m")
	}
	if r := o.mqhk(local, "note", "pageset-backup", t.name); !r.ok() && !harness.IsEarlyNote(r.stderr) {
		return
	}
	ctx := context.Background()
	e, err := sim.OpenReadOnly(ctx, o.path("estate"))
	o.check(err)
	all := z.backups(o)
	for _, m := range e.Group(t.name).Status().Members {
		all[m.Name] = append(all[m.Name], pageSetBackup{e.Now(), m.Archives + 1})
	}
	o.check(e.Close(ctx))
	t.generations++
	data, err := json.Marshal(all)
	o.check(err)
	o.check(os.WriteFile(o.path(backupsFile), data, 0o600))
}

func (mainframe) stop(o *operator, t *target) {
	o.must(o.sim(local, "fault", members(t.name)[0], "crash"))
}

func (mainframe) start(o *operator, t *target) bool {
	return o.sim(local, "mqsc", members(t.name)[0], "START QMGR").ok()
}

func (mainframe) damageObject(o *operator, t *target) {
	o.must(o.sim(local, "fault", members(t.name)[0], "offline-page-set"))
}

func (mainframe) recoverObject(o *operator, t *target) bool {
	return o.sim(local, "fault", members(t.name)[0], "online-page-set").ok()
}

// fill stops the offload, so that the active logs fill up.
func (z mainframe) fill(o *operator, t *target, _ int) {
	o.must(o.sim(local, "fault", members(t.name)[0], "stop-offload"))
	for t.running && !t.refusesWork {
		z.work(o, t)
	}
}

func (mainframe) free(o *operator, t *target) {
	o.must(o.sim(local, "fault", members(t.name)[0], "start-offload"))
	t.refusesWork = false
}

// loseArchiveLogs removes the archive logs of a member, among them some that the last
// structure backup needs. The repair puts them back.
func loseArchiveLogs(o *operator, t *target) {
	if !t.running || t.limited {
		return
	}
	for range activeLogs {
		o.kind.work(o, t)
	}
	t.archivesLost = true
	o.mkdir("tape")
	o.trace = append(o.trace, "mv estate/systems/SYS1/dasd/MQ.QM01.ARC?.*.A* tape")
	for _, file := range archiveLogs(o, "QM01") {
		o.check(os.Rename(file, o.path("tape", filepath.Base(file))))
	}
}

func restoreArchiveLogs(o *operator) {
	o.trace = append(o.trace, "mv tape/* estate/systems/SYS1/dasd")
	entries, err := os.ReadDir(o.path("tape"))
	o.check(err)
	for _, entry := range entries {
		o.check(os.Rename(o.path("tape", entry.Name()), o.path("estate/systems/SYS1/dasd", entry.Name())))
	}
}

func (z mainframe) drill(o *operator, t *target) bool {
	if t.limited {
		o.must(o.sim(local, "fault", members(t.name)[0], "start-offload"))
	}
	want := z.messages(o, t)
	o.must(o.sim(local, "fault", t.name, "crash"))
	for _, member := range members(t.name) {
		if !o.sim(local, "mqsc", member, "START QMGR").ok() {
			return false
		}
	}
	if t.name == group {
		o.must(o.sim(local, "fault", group, "fail-structure", "APP1"))
		if !o.sim(local, "mqsc", "QMBK", "RECOVER CFSTRUCT(APP1)").ok() {
			return false
		}
	}
	return slices.Equal(z.messages(o, t), want)
}

func (mainframe) messages(o *operator, t *target) []string {
	ctx := context.Background()
	e, err := sim.Open(ctx, o.path("estate"))
	o.check(err)
	defer func() { o.check(e.Close(ctx)) }()
	messages, err := e.Group(t.name).Connect(members(t.name)[0]).Browse(keptQueue)
	o.check(err)
	if len(messages) == 0 {
		o.fail("%s has no messages to recover", t.name)
	}
	var all []string
	for _, m := range messages {
		all = append(all, string(m.Body))
	}
	return all
}
