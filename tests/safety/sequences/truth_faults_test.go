package sequences

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// hiddenFaults are the faults that no command shows. Only after one of these, or with a corrupt
// checkpointFile, may mqhk promise a recovery that fails.
var hiddenFaults = []string{flipByte}

const flipByte = "flip-byte"

// checkpointFile is needed for a restart, but mqhk does not check its content.
const checkpointFile = "amqalchk.fil"

// isCutOff reports whether a structure could not be recovered because no member can reach the coupling
// facility. RECOVERABLE is about the log and the backups, which are complete, and the lost connectivity is a
// critical finding of its own. The check after the repair shows that the recovery then works.
func (s *truthSite) isCutOff(a answer, failure error) bool {
	const unreachable = "00C5004F"
	isReported := a.State == "critical" && a.hasFinding("structure-error")
	return s.hasFault("lose-connectivity") && isReported && strings.Contains(failure.Error(), unreachable)
}

// isCheckpointFault reports whether a recovery has failed because of the content of checkpointFile.
func (s *truthSite) isCheckpointFault(failure error) bool {
	isCorrupt := slices.ContainsFunc(s.injected, func(args []string) bool {
		return args[0] != "lose-file" && strings.Contains(fmt.Sprint(args), checkpointFile)
	})
	return isCorrupt && strings.Contains(failure.Error(), checkpointFile)
}

// hasHiddenFault is false once a recovery has failed on such a fault. With two faults, it is
// unknown which of them MQ has reported.
func (s *truthSite) hasHiddenFault() bool {
	isReported := s.hasFailedRecovery && len(s.injected) == 1
	return slices.ContainsFunc(hiddenFaults, s.hasFault) && !isReported
}

// isReportedCorrupt reports whether the segment with a number is corrupt, and a failed recovery or a checksum
// has shown that. Neither says where in the segment, so it is lost as a whole.
func (s *truthSite) isReportedCorrupt(segment int) bool {
	return (s.hasFailedRecovery || s.hasFailedChecksum) && slices.ContainsFunc(s.injected, func(args []string) bool {
		return args[0] == flipByte && strings.HasSuffix(strings.TrimSuffix(args[1], ".LOG"), fmt.Sprintf("%06d", segment))
	})
}

// recoverQueue damages a queue between two runs. The operator forgets to restore the log before the
// first attempt to re-create it. If the second attempt fails too, the operator may give up the queue.
func (s *truthSite) recoverQueue() {
	if !s.do("fault", s.name, "damage", keptQueue).ok() || s.system.recreate(s) == nil {
		return
	}
	s.do("advance", "5m")
	s.restoreLog("--for", "media")
	s.do("advance", "5m")
	if s.system.recreate(s) == nil {
		s.counts["log that was restored too late"]++
		return
	}
	s.hasFailedRecovery = true
	s.counts["recoveries of the operator that failed"]++
	switch isGivenUp := oneOf(s.rand, true, true, false); {
	case isGivenUp && s.setup.platform == "ibmi":
		s.do("cl", s.name, "DLTMQMQ QNAME("+keptQueue+") MQMNAME("+s.name+")")
	case isGivenUp:
		s.do("mqsc", s.name, "DELETE QLOCAL("+keptQueue+") PURGE", "DEFINE QLOCAL("+keptQueue+")")
	}
	if oneOf(s.rand, true, false) {
		s.system.shutDown(s)
		s.restart()
	}
}

func TestTruthExceptionsAreDocumented(t *testing.T) {
	testrun.Integration(t)
	limits, err := os.ReadFile("../../../docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append([]string{checkpointFile}, hiddenFaults...) {
		if !strings.Contains(string(limits), "`"+name+"`") {
			t.Errorf("docs/limits.md does not name the hidden fault %s", name)
		}
	}
}

// fault is an entry in the list of "mqhk sim fault".
type fault struct {
	Platform, Name string
	Args           []string // the placeholders
}

// loseArchiveLog is not in that list, because mv does it.
const loseArchiveLog = "lose-archive-log"

func listFaults(t *testing.T) []fault {
	s := terminal{t: t}
	var faults []fault
	s.decode(s.must(s.run("sim", "fault", "--format", "json")), &faults)
	return append(faults, fault{"zos", loseArchiveLog, []string{"ARCHIVE"}})
}

// drawSecondFault prefers the faults that name a segment, because few others decide a recovery.
func drawSecondFault(r *rand.Rand, faults []fault, platform string) fault {
	needsSegment := oneOf(r, true, false)
	isSegment := func(arg string) bool { return arg == "RECEIVER" || arg == "EXTENT" || arg == "ARCHIVE" }
	for {
		f := oneOf(r, faults...)
		if f.Platform == platform && (!needsSegment || slices.ContainsFunc(f.Args, isSegment)) {
			return f
		}
	}
}

// placeholderValues may include values that a fault refuses; inject then draws again.
var placeholderValues = map[string][]string{
	"OBJECT":    {damagedQueue, "ORDERS", "*QMGR", "*MQM", "*CTLG"},
	"QUEUE":     {keptQueue, privateQueue},
	"STRUCTURE": {"APP1", "APP1", "CSQSYSAPPL", "CSQ_ADMIN"},
	"OFFSET":    {"20", "9000", "50000", "150000"},
	"JOB":       {"000001/QSECOFR/SAVE"},
	"STATE":     {"active", "inactive"},
	"ENTRIES":   {"0", "500"},
	"NUMBER":    {"5000000", "9999999990", "9999999999"},
	"FREE":      {"0", "300", "5000"},
	"DURATION":  {"10m", "3h", "30h"},
	"COUNT":     {"1", "2", "12"},
	"KB":        {"1", "70"},
	"PERCENT":   {"50", "96", "100"},
}

// values returns the candidates for a placeholder. It first creates what the placeholder names.
func (s *truthSite) values(f fault, placeholder string) []string {
	switch {
	case placeholder == strings.ToLower(placeholder): // as in on|off
		return strings.Split(placeholder, "|")
	case placeholder == "DIR" && f.Name != "restore":
		return []string{s.newDir()}
	case placeholder == "NUMBER" && f.Name == "end-unit":
		return []string{harness.UnitNumber(s.do("fault", s.name, "open-unit", keptQueue).stdout)}
	}
	switch placeholder {
	case "DIR":
		return []string{oneOf(s.rand, s.backups...).dir}
	case "RECEIVER", "EXTENT":
		files := s.systemFiles("QSYS.LIB/*/*.JRNRCV", "var/mqm/log/*/active/S*.LOG")
		for i, file := range files {
			files[i] = strings.TrimSuffix(filepath.Base(file), ".JRNRCV")
		}
		return files
	case "ARCHIVE":
		return s.systemFiles("dasd/MQ.*.ARC?.*.A[0-9]*")
	case "FILE", "PATH":
		return s.systemFiles("var/mqm/" + oneOf(s.rand, "log/*/active/*", "log/*/*.lfh", "qmgrs/*/*.fil", "qmgrs/*/qm.ini", "qmgrs/*/qmanager/*", "qmgrs/*/queues/*/q"))
	case "MROWID":
		s.do("mqsc", "QM01", "ALTER CFSTRUCT(APP1) OFFLOAD(DB2)")
		s.do("put", "QM01", keptQueue, "--size", "70KiB")
		return []string{"1"}
	}
	values, ok := placeholderValues[placeholder]
	if !ok {
		s.fail("the fault %s has the unknown placeholder %s; add it to placeholderValues", f.Name, placeholder)
	}
	return values
}

func (s *truthSite) drawArguments(f fault) []string {
	args := []string{f.Name}
	for _, placeholder := range f.Args {
		values := s.values(f, strings.Trim(placeholder, "[]"))
		if len(values) == 0 || strings.HasPrefix(placeholder, "[") && oneOf(s.rand, true, false) {
			break
		}
		args = append(args, oneOf(s.rand, values...))
	}
	return args
}

func (s *truthSite) mustInject(f fault) {
	if s.inject(f) {
		return
	}
	s.system.writeLog(s) // an apply may have left no segment to lose
	if !s.inject(f) {
		s.fail("the simulator refuses the fault %s at a healthy site; give it what it needs in truthSite.values", f.Name)
	}
}

// inject stops the queue manager for a fault that is refused while it runs.
func (s *truthSite) inject(f fault) bool {
	if s.tryArguments(f) {
		return true
	}
	s.system.shutDown(s)
	defer s.restart()
	return s.tryArguments(f)
}

func (s *truthSite) tryArguments(f fault) bool {
	const attempts = 12
	for range attempts {
		args := s.drawArguments(f)
		if s.tryFault(args) {
			s.injected = append(s.injected, args)
			return true
		}
	}
	return false
}

func (s *truthSite) tryFault(args []string) bool {
	if inject, ok := unseenFaults[args[0]]; ok {
		return inject(s)
	}
	if args[0] == loseArchiveLog && len(args) > 1 {
		bothCopies := strings.NewReplacer("ARC1", "ARC?", "ARC2", "ARC?").Replace(args[1])
		for _, file := range s.systemFiles(oneOf(s.rand, args[1], bothCopies, bothCopies, bothCopies)) {
			s.mkdir(systemDir + "tape")
			s.rename(systemDir+file, systemDir+"tape/"+filepath.Base(file))
		}
		return true
	}
	where := oneOf(s.rand, append(members(s.name), s.name)...)
	r := s.do(append([]string{"fault", where}, args...)...)
	if !r.ok() {
		s.trace = s.trace[:len(s.trace)-1]
	} else if args[0] == "open-unit" {
		s.units = append(s.units, harness.UnitNumber(r.stdout))
	} else if args[0] == "restore" && len(args) == 2 { // of both the data and the log
		s.discardUnseenBackups(args[1])
	}
	return r.ok()
}

// discardUnseenBackups removes the backups that are newer than the restored one, if no run has seen the
// log that the restore has discarded. mqhk cannot notice such a restore; see docs/limits.md.
func (s *truthSite) discardUnseenBackups(restoredDir string) {
	i := slices.IndexFunc(s.backups, func(b dataBackup) bool { return b.dir == restoredDir })
	for later := i + 1; later < len(s.backups); later++ {
		s.backups[later].isDiscarded = true
	}
	s.runBeforeRestore = s.lastRun
	if s.backups[i].started.After(s.lastRun) {
		s.backups = s.backups[:i+1]
	}
}

// opposites are the faults that end another. $* stands for the arguments of the other.
var opposites = map[string]string{
	"lock":              "unlock $*",
	"remote":            "remote active",
	"exit-veto":         "exit-veto off",
	"asp":               "asp none",
	"file-system":       "file-system none",
	"data-disk":         "data-disk 40",
	"quorum":            "quorum 3",
	"clock-back":        "clock-forward $*",
	"lose-connectivity": "restore-connectivity $*",
	"stop-offload":      "start-offload",
	"stop-db2":          "start-db2",
	"hang-backups":      "crash",
	"fill-volumes":      "add-volume $*",
	"restore-db2":       "restore-strbackup",
}

// repair does what the manual says after any fault. Lost log without a copy stays lost, so its
// steps may fail.
func (s *truthSite) repair() {
	s.trace = append(s.trace, "# the repair")
	for _, args := range s.injected {
		if opposite, ok := opposites[args[0]]; ok {
			opposite = strings.ReplaceAll(opposite, "$*", strings.Join(args[1:], " "))
			s.do(append([]string{"fault", s.name}, strings.Fields(opposite)...)...)
		}
	}
	if s.setup.keeps == "note" { // a window moves past lost archive logs, but a note needs them back
		for _, file := range s.systemFiles("tape/*") {
			s.rename(systemDir+file, systemDir+"dasd/"+filepath.Base(file))
		}
	}
	isRestored := s.restoreLog("--needed")
	s.system.repair(s)
	for _, unit := range s.units {
		s.do("fault", s.name, "end-unit", unit, "commit")
	}
	if s.hasFault("restore") && s.setup.platform != "zos" {
		s.followStepsAfterRestore()
	} else if s.hasFault("restore") {
		s.ask("--apply")
	}
	s.takeBackup(false)
	s.do("advance", fmt.Sprint(oneOf(s.rand, time.Hour, truthWindow+time.Hour)))
	if !isRestored { // its alarm asks for a restore that succeeds
		s.restoreLog("--needed")
	}
	// If the new log has caught up between two applies, only its content shows the restore. A dry run in between
	// records nothing, because it may have reached a replica. mqhk compares the content before the next
	// action, so it rightly records the restore only now; see docs/limits.md.
	if s.hasFault("restore") && !s.hasRecordedRestore && s.ask("--apply").hasFinding("recovery-point-went-back") {
		s.counts["restores that were noticed late"]++
		s.followStepsAfterRestore()
	}
}

// followStepsAfterRestore takes the steps of "After you have restored the log" in docs/guides/backups.md.
func (s *truthSite) followStepsAfterRestore() {
	// The restore has brought back an older mqhk.json, so this instance may lack a hold of the other. It
	// then rightly deletes nothing, and its finding says to add the hold here, and to lift it there.
	lacksHold := s.ask().hasFinding("log-not-identified")
	for _, hold := range s.listEntries("hold") {
		if lacksHold && hold.Target != s.label && hold.Reason == "case" {
			s.must(s.mqhk(local, "hold", s.label, "--reason", hold.Reason))
			s.must(s.mqhk(local, "hold", "lift", fmt.Sprint(hold.ID)))
		}
	}
	s.ask("--apply") // it stops, to report that the log has gone back
	if !s.ask().hasFinding("note-position-unknown") {
		return
	}
	i := slices.IndexFunc(s.backups, func(b dataBackup) bool { return b.isNoted })
	notes := s.listEntries("note")
	if s.backups[i].isDiscarded {
		s.backups = slices.Delete(s.backups, i, i+1)
	} else {
		s.must(s.mqhk(local, "note", "data-backup", s.label, "--segment", notes[0].Segment))
	}
	for _, note := range notes {
		s.mqhk(local, "note", "end", note.Target, fmt.Sprint(note.ID)) // it may have ended with that of the other instance
	}
	s.counts["notes that were checked after a restore"]++
}

// entry is a hold or a note.
type entry struct {
	ID                      int
	Target, Reason, Segment string
}

func (s *truthSite) listEntries(kind string) (entries []entry) {
	s.decode(s.must(s.mqhk(local, kind, "list", "--format", "json")), &entries)
	return entries
}

func (s *truthSite) hasFault(name string) bool {
	return slices.ContainsFunc(s.injected, func(args []string) bool { return args[0] == name })
}
