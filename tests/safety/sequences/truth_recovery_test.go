package sequences

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// truth is the outcome of the real recoveries.
type truth struct {
	failure         error // of any recovery that the site relies on
	promisedFailure error // of a backup that mqhk calls usable now
}

// tryRecoveries recovers a copy of the site. mayRestore allows a restart and a media recovery to
// use the store. The procedure for a backup always uses it.
func (s *truthSite) tryRecoveries(mayRestore bool) truth {
	recoveries := []recovery{
		{"restart", func() error {
			s.do("fault", s.name, "crash")
			if mayRestore {
				s.restoreLog("--for", "restart")
				s.restoreLog("--for", "media")
			}
			return s.system.startAll(s)
		}},
		{"media recovery", func() error {
			s.system.damageAll(s)
			return s.system.recreate(s)
		}},
	}
	begin := s.clock().Add(-truthWindow)
	owed := slices.IndexFunc(s.backups, func(b dataBackup) bool {
		isWarnedOf := b.isDiscarded && s.doubtsNote // mqhk cannot know which backup was restored, so a warning is all it owes
		return b.isNoted && !isWarnedOf || b.wasPromised && b.started.After(begin)
	})
	if owed >= 0 {
		recoveries = append(recoveries, s.rollForward(s.backups[owed]))
	}
	t := truth{failure: s.recoverCopy(recoveries...)}
	promised := slices.IndexFunc(s.backups, func(b dataBackup) bool { return isUsable(b, s.promisedSince) })
	if promised >= 0 && (promised != owed || t.failure != nil) {
		t.promisedFailure = s.recoverCopy(s.rollForward(s.backups[promised]))
	}
	return t
}

type recovery struct {
	name string
	run  func() error
}

// hasLogOfAnyBackup reports whether the backups that the site could have taken have their log too.
// mqhk sees no backup, so it must answer for one from the first moment of the window, and for one
// that contains a damaged object. The last backup before the window stands in for the former.
func (s *truthSite) hasLogOfAnyBackup() bool {
	begin := s.clock().Add(-truthWindow)
	// A restore rewrites the files by which mqhk recognises the points that it has recorded. It then cannot
	// show that the window has moved since the last run before, and rightly answers for the backups of that run.
	if !s.runBeforeRestore.IsZero() && !s.hasRecordedRestore {
		begin = s.runBeforeRestore.Add(-truthWindow)
	}
	var oldest *dataBackup
	for _, b := range s.backups {
		if b.isNoted || b.wasPromised && (oldest == nil || b.started.Before(begin)) {
			oldest = &b
		}
	}
	if oldest == nil {
		return true
	}
	return s.recoverCopy(s.rollForward(*oldest), recovery{"media log", func() error {
		log := s.readLog()
		for n := oldest.mediaSegment; n < log.restart; n++ {
			if !slices.Contains(log.segments, n) || s.isReportedCorrupt(n) {
				return fmt.Errorf("segment %d is lost or damaged", n)
			}
		}
		return nil
	}}) == nil
}

// readLog leaves out damaged receivers. It returns nothing on z/OS.
func (s *truthSite) readLog() (log logState) {
	s.withEstate(func(e *sim.Estate) {
		switch s.setup.platform {
		case "multiplatforms":
			log = s.system.read(&s.operator, nil, e, e.Status().QueueManagers[0]).logs[s.name]
		case "ibmi": // the status does not name a receiver that is only in the store
			m, err := e.IBMiManager(s.name)
			s.check(err)
			log = logState{restart: int(m.Startup.Segment), media: int(m.Media.Segment)}
			for _, r := range m.Receivers {
				if !r.Damaged {
					log.segments = append(log.segments, int(r.Segment))
				}
			}
		}
	})
	return log
}

func (s *truthSite) rollForward(b dataBackup) recovery {
	return recovery{"backup of " + b.started.Format(simTime), func() error {
		s.do("fault", s.name, "crash")
		if s.needsLargerDisk {
			s.do("fault", s.name, map[string]string{"ibmi": "asp", "multiplatforms": "file-system"}[s.setup.platform], "none")
		}
		if err := s.do("fault", s.name, "restore", b.dir, "data").err(); err != nil {
			return err
		}
		s.restoreLog("--needed")
		err := s.system.startAll(s)
		if err != nil || s.name == group { // structures are not part of the backup
			return err
		}
		return s.system.recreate(s)
	}}
}

// recoverCopy runs recoveries in a copy of the site, until one fails or changes a message. The
// copy has the site's path, because ledgers record paths.
func (s *truthSite) recoverCopy(recoveries ...recovery) error {
	defer s.replaceWithCopy("estate")()
	if s.setup.store != "" { // a restore is recorded
		defer s.replaceWithCopy(local.state)()
	}
	begin := len(s.trace)
	want := s.committedMessages()
	for _, r := range recoveries {
		s.counts["recoveries"]++
		err := r.run()
		if err == nil && r.name != "restart" { // which may leave a queue to the media recovery
			err = compareMessages(s.committedMessages(), want)
		}
		if err != nil {
			s.trace = append(s.trace[:begin], "# in a copy:\n#     "+strings.Join(s.trace[begin:], "\n#     "))
			return fmt.Errorf("%s: %w", r.name, err)
		}
	}
	s.trace = s.trace[:begin]
	return nil
}

func (s *truthSite) replaceWithCopy(dir string) (undo func()) {
	original := s.path(dir + ".original")
	s.check(os.Rename(s.path(dir), original))
	s.copyTree(original, s.path(dir))
	return func() {
		s.check(os.RemoveAll(s.path(dir)))
		s.check(os.Rename(original, s.path(dir)))
	}
}

func compareMessages(got, want map[string]string) error {
	for owner := range want {
		if got[owner] != want[owner] {
			return fmt.Errorf("%s has the messages %q, want %q", owner, got[owner], want[owner])
		}
	}
	return nil
}

// committedMessages returns checksums by queue manager and shared queue, for those that can be read.
func (s *truthSite) committedMessages() map[string]string {
	sums := map[string]string{}
	s.withEstate(func(e *sim.Estate) {
		member := members(s.name)[0]
		if queues, err := e.Messages(member); err == nil {
			sums[member] = fmt.Sprint(queues)
		}
		if s.name != group {
			return
		}
		if messages, err := e.Group(group).Connect(member).Browse(keptQueue); err == nil {
			for _, m := range messages {
				sums[keptQueue] += fmt.Sprintf("%x ", crc32.ChecksumIEEE(m.Body))
			}
		}
	})
	return sums
}

// restoreLog returns false if the restore has failed.
func (s *truthSite) restoreLog(selection ...string) bool {
	return s.setup.store == "" || s.mqhk(local, append([]string{"archive", "restore", s.label, "--until", "1h"}, selection...)...).ok()
}

func (s *truthSite) restart() {
	if s.system.startAll(s) != nil {
		s.restoreLog("--needed")
		_ = s.system.startAll(s) // a queue manager that does not start is a case too
	}
}

func (s *truthSite) do(args ...string) result { return s.sim(local, args...) }

func (r result) err() error {
	if r.ok() {
		return nil
	}
	return errors.New(strings.Join(strings.Fields(r.stdout+r.stderr), " "))
}

func (s *truthSite) withEstate(use func(*sim.Estate)) {
	e, err := sim.Open(s.test.Context(), s.path("estate"))
	s.check(err)
	use(e)
	s.check(e.Close(s.test.Context()))
}

func (s *truthSite) status() sim.Status {
	e, err := sim.OpenReadOnly(s.test.Context(), s.path("estate"))
	s.check(err)
	defer func() { s.check(e.Close(s.test.Context())) }()
	return e.Status()
}

func (s *truthSite) clock() time.Time { return s.status().Time }

func (s *truthSite) isRunning() bool {
	return slices.ContainsFunc(s.status().QueueManagers, func(m sim.ManagerStatus) bool {
		return strings.EqualFold(m.State, "running") || m.State == "active"
	})
}

func (s *truthSite) newDir() string { return s.path("backups", s.clock().Format("0102-150405")) }

const systemDir = "estate/systems/SYS1/"

// systemFiles returns the files that match. Patterns and files are relative to systemDir.
func (s *truthSite) systemFiles(patterns ...string) []string {
	var all []string
	for _, pattern := range patterns {
		files, err := fs.Glob(os.DirFS(s.path(systemDir)), pattern)
		s.check(err)
		all = append(all, files...)
	}
	return all
}

// truthSystem is what TestTruth does differently on each platform. After a fault, any step may fail.
type truthSystem interface {
	systemKind
	install(s *truthSite) (tasks string)
	writeLog(s *truthSite)
	shutDown(s *truthSite)
	startAll(s *truthSite) error // the queue managers that are stopped
	damageAll(s *truthSite)
	recreate(s *truthSite) error // all that is damaged
	clearMessages(s *truthSite)
	repair(s *truthSite)
}

var truthSystems = map[string]truthSystem{"multiplatforms": distributed{platforms[0]}, "ibmi": distributed{platforms[1]}, "zos": mainframe{}}

func (d distributed) install(s *truthSite) string {
	create := []string{"init", s.name, "--platform", d.platform(), "--no-sync"}
	if d.platform() == "ibmi" {
		s.must(s.do(append(create, "--threshold", "320KiB")...))
		s.must(s.do("cl", s.name, "ADDMQMJRN MQMNAME(QM1) RMTJRNRDB(OTHER)"))
	} else {
		s.must(s.do(append(create, d.commands.init...)...))
	}
	d.writeLog(s)
	saving := "strategy = \"conservative\"\nunsaved = \"delete\""
	if s.setup.store != "" {
		s.mkdir("vault")
		s.write("mqhk.d/store.hcl", fmt.Sprintf("store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\nsame_filesystem = true\n%s\n}", d.commands.storeSetting))
		saving = fmt.Sprintf("strategy = %q\nunsaved = \"save\"\nstore = \"vault\"", s.setup.store)
	}
	recordsImages := s.setup.store != "fast-startup" // without images, a media recovery needs the store
	return fmt.Sprintf("task %q \"logs\" {\ntargets = [\"%s/*\"]\n%s\nconfig { record_images = %t }\n}", d.commands.plugin, d.platform(), saving, recordsImages)
}

func (d distributed) writeLog(s *truthSite) {
	if s.isRunning() {
		d.work(&s.operator, &target{name: s.name})
	}
}

func (d distributed) shutDown(s *truthSite) { s.do(d.commands.stop...) }

func (d distributed) startAll(s *truthSite) error {
	if s.isRunning() {
		return nil
	}
	return s.do(d.commands.start...).err()
}

func (distributed) damageAll(s *truthSite) {
	s.trace = append(s.trace, "# every queue is damaged")
	s.withEstate(func(e *sim.Estate) {
		manager := e.Engine(s.name)
		for _, o := range manager.Objects() {
			if !o.Damaged && o.Ref.Kind == engine.Queue {
				s.check(manager.Damage(o.Ref))
			}
		}
	})
}

func (d distributed) recreate(s *truthSite) error {
	if work := s.status().QueueManagers[0].Work; work != nil && work.Damaged == 0 {
		return nil
	}
	if d.platform() == "ibmi" {
		return s.do("cl", s.name, "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(QM1)").err()
	}
	return s.do("control", "--", "rcrmqobj", "-m", s.name, "-t", "all", "*").err()
}

func (distributed) clearMessages(s *truthSite) {
	queues := oneOf(s.rand, "QSYS.LIB/*/QSYSOPR.MSGQ", "QSYS.LIB/*/*.MSGQ")
	for _, file := range s.systemFiles(queues, "var/mqm/qmgrs/*/errors/AMQERR*", "var/mqm/errors/AMQERR*") {
		s.trace = append(s.trace, ": >"+systemDir+file)
		s.check(os.Truncate(s.path(systemDir, file), 0))
	}
}

func (d distributed) repair(s *truthSite) {
	if d.platform() == "ibmi" {
		if s.hasFault("duplicate-segment-name") { // as its remedy says; the first CHGJRN names the receiver
			const change = "CHGJRN JRN(QMQM1/AMQAJRN) JRNRCV(*GEN)"
			if _, taken, ok := strings.Cut(s.do("cl", s.name, change).stderr, "CPF7010: Object "); ok {
				s.do("cl", s.name, "DLTJRNRCV JRNRCV(QMQM1/"+strings.Fields(taken)[0]+")", change)
			}
		}
		if s.hasFault("sequence") {
			s.do("cl", s.name, "CHGJRN JRN(QMQM1/AMQAJRN) JRNRCV(*GEN) SEQOPT(*RESET)")
		}
		s.do("cl", s.name, "SNDRPY MSGQ(QSYS/QSYSOPR) RPY(R)")
	}
	if d.startAll(s) == nil && d.recreate(s) == nil {
		if d.platform() != "ibmi" && s.hasFailedRecovery && s.hasFault(flipByte) {
			s.do("mqsc", s.name, "RESET QMGR TYPE(ADVANCELOG)")
		}
		s.do(d.commands.images...)
	}
}

// privateQueue is on a page set, so that a page set backup has something to roll forward.
const privateQueue = "ORDERS"

func (z mainframe) install(s *truthSite) string {
	s.must(s.do("init", group, "--platform", "zos", "--members", "QM01", "--backup-member", "QMBK", "--no-sync", "--log-size", "64KiB",
		"--active-logs", "3", "--structure-size", "4MiB", "--dsblock", "8KiB", "--smds-primary", "256KiB"))
	const shared = ") QSGDISP(SHARED) CFSTRUCT(APP1)"
	s.must(s.do("mqsc", "QM01", "ALTER CFSTRUCT(APP1) RECAUTO(NO)",
		"DEFINE QLOCAL("+busyQueue+shared, "DEFINE QLOCAL("+keptQueue+shared, "DEFINE QLOCAL("+privateQueue+")"))
	z.writeLog(s)
	z.repair(s)
	s.must(s.do("fault", group, "copy-db2"))
	return `task "cfbackup" "structures" {
targets = ["zos/*"]
config { interval = "20h" }
}
task "archive" "logs" {
targets = ["zos/*"]
strategy = "conservative"
unsaved = "delete"
allow = ["delete-archive-logs"]
config { structure_interval = "20h" }
}`
}

// writeLog fills all active logs, so that a recovery needs archive logs.
func (mainframe) writeLog(s *truthSite) {
	s.do("put", "QM01", keptQueue)
	s.do("put", "QM01", privateQueue)
	s.do("put", "QM01", busyQueue, "--count", "13", "--size", "15KiB")
	s.do("fault", "QM01", "drain", busyQueue)
	s.do("mqsc", "QMBK", "ARCHIVE LOG")
}

func (mainframe) shutDown(s *truthSite) { s.do("fault", group, "crash") }

func (mainframe) startAll(s *truthSite) error {
	var err error
	for _, m := range s.status().QueueManagers[0].ZOS.Members {
		if m.State != zos.MemberActive {
			err = errors.Join(err, s.do("mqsc", m.Name, "START QMGR").err())
		}
	}
	return err
}

func (mainframe) damageAll(s *truthSite) {
	for _, structure := range s.status().QueueManagers[0].ZOS.Structures {
		s.do("fault", group, "fail-structure", structure.Name)
	}
}

// recreate tries each member, because one that can recover a structure is enough.
func (mainframe) recreate(s *truthSite) error {
	err := s.do("fault", group, "online-page-set").err()
	for _, structure := range s.status().QueueManagers[0].ZOS.Structures {
		command := "RECOVER CFSTRUCT(" + structure.Name + ")"
		if structure.State == zos.Failed && !s.do("mqsc", "QMBK", command).ok() {
			err = errors.Join(err, s.do("mqsc", "QM01", command).err())
		}
	}
	return err
}

func (mainframe) clearMessages(s *truthSite) {
	s.trace = append(s.trace, "# the system log is cleared")
	s.withEstate(func(e *sim.Estate) {
		for _, m := range e.Group(group).Members {
			m.Syslog = nil
		}
	})
}

func (z mainframe) repair(s *truthSite) {
	if z.startAll(s) == nil && z.recreate(s) == nil {
		s.do("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
		s.do("advance", "1m")
	}
}
