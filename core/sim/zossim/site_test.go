package zossim

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// figure1 is Figure 1 of the IBM topic "Alternative site recovery", steps 6 and 7, for
// three active logs. NAME stands for the queue manager.
const figure1 = `* Step 6
DELETE DSNAME=MQ.NAME.LOGCOPY1.DS01
DELETE DSNAME=MQ.NAME.LOGCOPY1.DS02
DELETE DSNAME=MQ.NAME.LOGCOPY1.DS03
DELETE DSNAME=MQ.NAME.LOGCOPY2.DS01
DELETE DSNAME=MQ.NAME.LOGCOPY2.DS02
DELETE DSNAME=MQ.NAME.LOGCOPY2.DS03

* Step 7
NEWLOG DSNAME=MQ.NAME.LOGCOPY1.DS01,COPY1
NEWLOG DSNAME=MQ.NAME.LOGCOPY1.DS02,COPY1
NEWLOG DSNAME=MQ.NAME.LOGCOPY1.DS03,COPY1
NEWLOG DSNAME=MQ.NAME.LOGCOPY2.DS01,COPY2
NEWLOG DSNAME=MQ.NAME.LOGCOPY2.DS02,COPY2
NEWLOG DSNAME=MQ.NAME.LOGCOPY2.DS03,COPY2
`

func singleSpec() Spec { return Spec{Name: "QM01", LogSize: 64 << 10, ActiveLogs: 3} }

// site is an alternative site. Its methods leave out the step named in skip.
type site struct {
	*fixture
	skip string
}

func (f *fixture) ship(method Method) *site {
	f.t.Helper()
	shipped := fsys.NoSync(fsys.Dir(f.t.TempDir()))
	f.check(f.Ship(shipped, method))
	s := &site{fixture: &fixture{t: f.t, dir: f.t.TempDir(), clock: f.clock}}
	var err error
	s.Group, err = CreateSite(s.options(), shipped)
	f.check(err)
	f.t.Cleanup(func() { s.Abandon() })
	return s
}

func (f *fixture) putText(member, queue, text string) {
	f.t.Helper()
	f.check(f.Connect(member).Put(f.t.Context(), queue, engine.Message{Persistent: true, Body: []byte(text)}))
}

// beginPut leaves a unit of work open after a put.
func (f *fixture) beginPut(member, queue, text string) workload.Unit {
	f.t.Helper()
	u, err := f.Connect(member).Begin("")
	f.check(err)
	f.check(u.Put(f.t.Context(), queue, engine.Message{Persistent: true, Body: []byte(text)}))
	return u
}

// wantTexts checks the available messages of a queue. Padding with dots is ignored.
func (f *fixture) wantTexts(member, queue, want string) {
	f.t.Helper()
	messages, err := f.Connect(member).Browse(queue)
	f.check(err)
	var got []string
	for _, msg := range messages {
		got = append(got, strings.TrimRight(string(msg.Body), "."))
	}
	if strings.Join(got, " ") != want {
		f.t.Fatalf("%s on %s has %q, want %q", queue, member, got, want)
	}
}

func large(text string) string { return text + strings.Repeat(".", 100<<10) }

func (f *fixture) printBSDS(dataSet string) bsds.Report {
	f.t.Helper()
	lines, err := f.PrintBSDS(dataSet)
	f.check(err)
	report, err := bsds.Parse([]byte(strings.Join(lines, "\n")))
	f.check(err)
	return report
}

func (f *fixture) changeInventory(member, statements string) (output string, returnCode int) {
	f.t.Helper()
	lines, code, err := f.RunCSQJU003([]string{"MQ." + member + ".BSDS01", "MQ." + member + ".BSDS02"}, strings.ReplaceAll(statements, "NAME.", member+"."))
	f.check(err)
	return strings.Join(lines, "\n"), code
}

func (f *fixture) mustChangeInventory(member, statements string) {
	f.t.Helper()
	if output, code := f.changeInventory(member, statements); code != 0 {
		f.t.Fatalf("CSQJU003 ended with return code %d:\n%s", code, output)
	}
}

// newestArchive returns the name of the member's newest archive log of copy 1.
func (f *fixture) newestArchive(member string) (newest string) {
	f.t.Helper()
	names, err := f.DataSets()
	f.check(err)
	for _, name := range names {
		if strings.HasPrefix(name, "MQ."+member+".ARC1.") && name[len(name)-8] == 'A' && (newest == "" || name[len(name)-7:] > newest[len(newest)-7:]) {
			newest = name
		}
	}
	return newest
}

func archivedBSDS(archive string) string {
	return archive[:len(archive)-8] + "B" + archive[len(archive)-7:]
}

// restore performs steps 1 to 7 for a member, and returns its newest log.
func (s *site) restore(member string) bsds.Log {
	s.t.Helper()
	load := func(step, source, target string) {
		if s.check(s.DefineDataSet(target)); step != s.skip {
			s.check(s.CopyDataSet(source, target))
		}
	}
	prefix, archive := "MQ."+member, s.newestArchive(member)
	load("page set", prefix+".PSID00.COPY", prefix+".PSID00")
	for i := 0; i < 6 && s.skip != "active logs"; i++ {
		s.check(s.DefineDataSet(fmt.Sprintf("%s.LOGCOPY%d.DS%02d", prefix, i/3+1, i%3+1)))
	}
	load("BSDS", archivedBSDS(archive), prefix+".BSDS01")
	load("BSDS", archivedBSDS(archive), prefix+".BSDS02")
	report := s.printBSDS(archivedBSDS(archive))
	newest, _, _ := report.Newest()
	log := newest.Log
	register := fmt.Sprintf("  NEWLOG DSNAME=%s,  a comment\n  COPY1VOL=MQA001,UNIT=SYSDA,CATALOG=YES,\n  STARTRBA=%s,ENDRBA=%s", archive, log.Start, log.End)
	if log.EndLRSN.Known() && s.skip != "archive LRSNs" {
		register += fmt.Sprintf(",\n  STRTLRSN=%s,ENDLRSN=%s", log.StartLRSN, log.EndLRSN)
	}
	deleteActive, addActive, _ := strings.Cut(figure1, "\n\n")
	for _, step := range [][2]string{{"NEWLOG archive", register}, {"DELETE", deleteActive}, {"NEWLOG active", addActive}} {
		if step[0] != s.skip {
			s.changeInventory(member, step[1]) // a failure must show at the restart
		}
	}
	return log
}

// prepareGroup performs all steps before the restarts, and returns the recovery LRSN.
func (s *site) prepareGroup() uint64 {
	s.t.Helper()
	if s.skip != "Db2" {
		s.check(s.RestoreDB2())
	}
	if s.skip != "Db2" && s.skip != "STRBACKUP" {
		s.check(s.RestoreBackupTable())
	}
	point := uint64(maxLRSN)
	for _, member := range s.Spec.QueueManagers() {
		s.addToXCF(member)
		s.check(s.DefineDataSet("MQ." + member + ".APP1.SMDS"))
		point = min(point, s.restore(member).EndLRSN.Value()-1)
	}
	for _, member := range s.Spec.QueueManagers() {
		if s.skip != "CRESTART" {
			s.changeInventory(member, fmt.Sprintf("CRESTART CREATE,ENDLRSN=%012X", point))
		}
	}
	return point
}

func (s *site) addToXCF(member string) {
	s.t.Helper()
	if s.skip != "ADD QMGR" {
		_, _, err := s.RunCSQ5PQSG("ADD QMGR," + member + ",QSG1,DSGP,DB2P")
		s.check(err)
	}
}

// start starts a member and confirms a truncation. It returns the console messages.
func (s *site) start(member string) (string, error) {
	lines, err := s.Console("+" + member + " START QMGR")
	if id := s.ReplyID(member); id != "" {
		var more []string
		more, err = s.Console("R " + id + ",Y")
		lines = append(lines, more...)
	}
	return strings.Join(lines, "\n"), err
}

func (s *site) mustStart(members ...string) {
	s.t.Helper()
	for _, member := range members {
		if output, err := s.start(member); err != nil || !s.Active(member) {
			s.t.Fatalf("%s did not start: %v\n%s", member, err, output)
		}
	}
}

func (s *site) wantNoStart(member string, want ...string) {
	s.t.Helper()
	output, err := s.start(member)
	if !errors.Is(err, ErrCommandFailed) || s.Active(member) {
		s.t.Fatalf("start of %s: got %v, want a failure:\n%s", member, err, output)
	}
	s.wantContains(output, want...)
}

func (f *fixture) archiveLogs() {
	f.t.Helper()
	for _, member := range f.Spec.QueueManagers() {
		f.mustRun(member, "ARCHIVE LOG")
	}
}

func TestSingleQueueManagerRecoversToEndOfShippedLog(t *testing.T) {
	t.Parallel()
	fx := newFixture(t, singleSpec())
	fx.putText("QM01", "Q", "got")
	inFlight := fx.beginPut("QM01", "Q", "in-flight")
	fx.archiveLogs() // its checkpoint writes the uncommitted put to the page set
	fx.check(fx.CopyPageSets("QM01"))
	fx.mustRun("QM01", "DEFINE QLOCAL(NEW)")
	fx.mustRun("QM01", "DEFINE QLOCAL(UNUSED)")
	fx.putText("QM01", "NEW", large("spans"))
	_, err := fx.Connect("QM01").Get(t.Context(), "Q")
	fx.check(err)
	fx.putText("QM01", "Q", "kept")
	prepared := fx.beginPut("QM01", "Q", "prepared")
	fx.check(prepared.Prepare(t.Context(), nil))
	fx.archiveLogs()
	fx.check(errors.Join(inFlight.Commit(t.Context()), prepared.Backout(t.Context())))
	fx.putText("QM01", "Q", "lost")

	s := fx.ship(ShipLogs)
	names, err := s.DataSets()
	if other := slices.DeleteFunc(names, archiveDataSet.MatchString); err != nil || !slices.Equal(other, []string{"MQ.QM01.PSID00.COPY"}) {
		t.Fatalf("shipped besides the archives: %v, %v", other, err)
	}
	archived := s.printBSDS(archivedBSDS(s.newestArchive("QM01")))
	if newest, activeOnly, _ := archived.Newest(); !activeOnly || !newest.Log.Truncated || newest.Log.Status != bsds.NotReusable {
		t.Fatalf("the archived BSDS must list the newest log only as a truncated active log:\n%s", archived)
	}
	end := s.restore("QM01").End.Value() + 1
	s.mustChangeInventory("QM01", fmt.Sprintf("* Step 8\nCRESTART CREATE,ENDRBA=%06X\n", end))
	if got := s.printBSDS("MQ.QM01.BSDS02").Restarts; len(got) != 1 || got[0].Active != bsds.Yes || got[0].EndRBA.Value() != end {
		t.Fatalf("restart control records: %+v", got)
	}

	s.mustRun("QM01", "START QMGR", fmt.Sprintf("*01 CSQJ245D +QM01 RESTART CONTROL INDICATES TRUNCATION AT RBA %016X.", end))
	s.reopenAfter(func() {}) // the prompt outlasts the command
	if _, err := s.Console("R 01,N"); err != nil || s.Active("QM01") {
		t.Fatalf("reply N: %v, active: %v", err, s.Active("QM01"))
	}
	if _, err := s.Console("R 01,Y"); !errors.Is(err, ErrCommandFailed) {
		t.Fatalf("reply without a prompt: %v", err)
	}
	s.mustStart("QM01")
	s.wantTexts("QM01", "Q", "kept")
	s.wantTexts("QM01", "NEW", "spans")
	s.wantTexts("QM01", "UNUSED", "")
	inDoubt, err := s.Connect("QM01").Unit(prepared.Number())
	s.check(err)
	s.check(inDoubt.Commit(t.Context()))

	s.putText("QM01", "Q", large("later"))
	s.check(s.Crash("QM01"))
	s.mustRun("QM01", "START QMGR", "CSQR002I") // without a prompt
	s.wantTexts("QM01", "Q", "kept prepared later")
	s.observe()
}

func TestEndRBAWithinALogKeepsTheCommitsBeforeIt(t *testing.T) {
	t.Parallel()
	fx := newFixture(t, singleSpec())
	fx.check(fx.CopyPageSets("QM01"))
	const endRBA = 20 * pageSize // in the second log
	var want []string
	for i := range 50 {
		fx.putText("QM01", "Q", fmt.Sprint(i, strings.Repeat(".", 3000)))
		if fx.member("QM01").EndRBA <= endRBA {
			want = append(want, fmt.Sprint(i))
		}
	}
	fx.archiveLogs()
	s := fx.ship(ShipLogs)
	s.restore("QM01")
	crestart := fmt.Sprintf("CRESTART CREATE,ENDRBA=%X", endRBA)
	s.mustChangeInventory("QM01", crestart)
	s.mustStart("QM01")
	s.wantTexts("QM01", "Q", strings.Join(want, " "))

	// A second recovery from the same page set copy reads across the truncation.
	s.putText("QM01", "Q", "new")
	s.archiveLogs()
	s = s.ship(ShipLogs)
	s.mustChangeInventory("QM01", fmt.Sprintf("CRESTART CREATE,ENDRBA=%X", s.restore("QM01").End.Value()+1))
	s.mustStart("QM01")
	s.wantTexts("QM01", "Q", strings.Join(want, " ")+" new")

	// At the primary site the active logs still exist, but the page set is too new.
	primary := &site{fixture: fx}
	fx.mustRun("QM01", "STOP QMGR")
	fx.mustChangeInventory("QM01", crestart)
	primary.wantNoStart("QM01", "CSQI053E")
	fx.check(fx.CopyDataSet("MQ.QM01.PSID00.COPY", "MQ.QM01.PSID00"))
	primary.mustStart("QM01")
	fx.wantTexts("QM01", "Q", strings.Join(want, " "))
}

// newPrimary returns a group whose recovery point is the end of the shipped log of QM01.
// QM02 has shipped later changes, which a recovery must ignore.
func newPrimary(t *testing.T) (_ *fixture, inDoubt uint64) {
	t.Helper()
	fx := newFixture(t, smallSpec())
	fx.mustRun("QM02", "DEFINE QLOCAL(PRIVATE)")
	fx.mustRun("QM01", "DEFINE QLOCAL(IN.DB2) QSGDISP(SHARED) CFSTRUCT(CSQSYSAPPL)")
	fx.putText("QM01", "Q", large("backed-up"))
	fx.putText("QM01", "IN.DB2", large("offloaded"))
	fx.check(fx.CopyPageSets("QSG1"))
	fx.backUp()
	fx.check(fx.CopyDB2())
	fx.putText("QM02", "Q", "logged")
	fx.putText("QM02", "PRIVATE", "private")
	inFlight, prepared := fx.beginPut("QM02", "Q", "in-flight"), fx.beginPut("QM02", "Q", "prepared")
	fx.check(prepared.Prepare(t.Context(), nil))
	fx.mustRun("QM01", "ARCHIVE LOG")
	fx.check(errors.Join(inFlight.Commit(t.Context()), prepared.Commit(t.Context())))
	_, err := fx.Connect("QM02").Get(t.Context(), "Q")
	fx.check(err)
	fx.putText("QM02", "PRIVATE", "late")
	fx.putText("QM02", "Q", "late")
	fx.mustRun("QM02", "ARCHIVE LOG")
	fx.mustRun("QMBK", "ARCHIVE LOG")
	return fx, prepared.Number()
}

func TestGroupRecoversToLowestEndLRSN(t *testing.T) {
	t.Parallel()
	fx, prepared := newPrimary(t)
	s := fx.ship(ShipLogs)
	s.prepareGroup()
	s.mustStart("QM01") // it rebuilds the administration structure for its peers
	s.mustRun("QM01", "RECOVER CFSTRUCT(APP1,CSQSYSAPPL)")
	s.wantTexts("QM01", "Q", "backed-up logged")
	s.wantTexts("QM01", "IN.DB2", "offloaded")
	s.mustRun("QM01", "STOP QMGR")
	s.wantNoStart("QM01", "QMGR QM02: its CRESTART LRSN is") // the peers must restart first
	s.mustStart("QM02", "QMBK", "QM01")
	s.wantTexts("QM02", "PRIVATE", "private")
	u, err := s.Connect("QM02").Unit(prepared)
	s.check(err)
	s.check(u.Commit(t.Context()))
	s.putText("QM02", "Q", large("new"))

	recoverAgain := func() {
		s.Abandon()
		s.reopenAfter(func() {})
		s.mustStart("QM01", "QM02", "QMBK")
		s.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
		s.wantTexts("QM01", "Q", "backed-up logged prepared new")
		s.wantTexts("QM02", "PRIVATE", "private")
	}
	recoverAgain() // from the backup of the primary site
	s.backUp()
	recoverAgain()
	s.observe()
}

func TestEveryStepOfTheRecoveryIsNeeded(t *testing.T) {
	t.Parallel()
	fx, _ := newPrimary(t)
	for step, want := range map[string]string{
		"Db2": "XCF", "ADD QMGR": "XCF", "STRBACKUP": "CSQE158E", "page set": "CSQP004E", "active logs": "CSQJ103E", "BSDS": "CSQJ077E",
		"NEWLOG archive": "CSQJ113E", "archive LRSNs": "CSQJ113E", "DELETE": "CSQJ102E", "NEWLOG active": "CSQJ112E", "CRESTART": "CSQJ113E",
	} {
		s := fx.ship(ShipLogs)
		s.skip = step
		s.prepareGroup()
		output, err := s.start("QM01")
		if err == nil {
			var lines []string
			lines, err = s.Console("+QM01 RECOVER CFSTRUCT(APP1)")
			output = strings.Join(lines, "\n")
		}
		if !errors.Is(err, ErrCommandFailed) || !strings.Contains(output, want) {
			t.Errorf("without %s: got %v, want a failure with %s:\n%s", step, err, want, output)
		}
	}
}

func TestPeersMustHaveTheSameEndLRSN(t *testing.T) {
	t.Parallel()
	fx, _ := newPrimary(t)
	s := fx.ship(ShipLogs)
	point := s.prepareGroup()
	for _, statement := range []string{fmt.Sprintf("CRESTART CREATE,ENDLRSN=%X", point+1), "CRESTART CANCEL"} {
		s.mustChangeInventory("QM02", statement)
		s.wantNoStart("QM01", "QMGR QM02: its CRESTART LRSN is")
		s.wantNoStart("QM02", "QMGR QM01: its CRESTART LRSN is")
	}
	crestart := fmt.Sprintf("CRESTART CREATE,ENDLRSN=%X", point)
	for _, name := range []string{"MQ.QM02.BSDS01", "MQ.QM02.BSDS02"} {
		_, _, err := s.RunCSQJU003([]string{name}, crestart)
		s.check(err)
	}
	s.wantNoStart("QM02", "CSQJ120E") // both copies must be changed in one run
	s.check(s.CopyDataSet("MQ.QM02.BSDS01", "MQ.QM02.BSDS02"))
	s.mustStart("QM02")
}

func TestBackupsAfterTheRecoveryPointAreRefused(t *testing.T) {
	t.Parallel()
	fx := newFixture(t, smallSpec())
	fx.advanceMinutes(1)
	fx.check(fx.CopyPageSets("QSG1"))
	fx.beginPut("QM02", "Q", "open") // keeps the restart RBA before the recovery point
	fx.mustRun("QMBK", "BACKUP CFSTRUCT(APP1)")
	fx.mustRun("QM01", "ARCHIVE LOG") // the recovery point is within the backup
	fx.advanceMinutes(1)
	fx.mustRun("QM02", "ARCHIVE LOG")
	fx.mustRun("QMBK", "ARCHIVE LOG")
	fx.check(errors.Join(fx.CopyDB2(), fx.CopyPageSets("QM02")))
	s := fx.ship(ShipLogs)
	s.prepareGroup()
	s.wantNoStart("QM02", "CSQI053E")
	s.mustStart("QM01")
	s.expectFailure("QM01", "RECOVER CFSTRUCT(APP1)", "the backup of APP1", "beyond the end of the log")
}

func TestFastCopyAndMirrorLoseNoCommit(t *testing.T) {
	t.Parallel()
	for _, method := range []Method{ShipFastCopy, ShipMirror} {
		fx, _ := newPrimary(t)
		fx.beginPut("QM01", "Q", "open")
		fx.putText("QM01", "Q", "not-archived")
		if method == ShipFastCopy {
			if err := fx.Ship(fsys.Dir(t.TempDir()), method); !errors.Is(err, ErrInvalid) {
				t.Fatalf("fast copy of a running log: %v", err)
			}
			fx.expectFailure("QM01", "SUSPEND QMGR", "CSQ9009E")
			for _, member := range fx.Spec.QueueManagers() {
				fx.mustRun(member, "SUSPEND QMGR LOG", "CSQJ372I")
			}
			frozen := logEnds(fx.Group)
			fx.expectFailure("QM01", "ARCHIVE LOG", "CSQJ372I")
			fx.expectFailure("QMBK", "BACKUP CFSTRUCT(APP1)", "CSQJ372I")
			if err := fx.tryPut("QM01", "Q", 1); !errors.Is(err, ErrLogSuspended) || logEnds(fx.Group) != frozen {
				t.Fatalf("put while the log is suspended: %v", err)
			}
		}
		s := fx.ship(method)
		fx.mustRun("QM01", "RESUME QMGR LOG")
		fx.putText("QM01", "Q", "after-the-copy")

		s.check(s.LeaveOldStructures("APP1"))
		s.check(s.RestoreDB2())
		if method == ShipFastCopy {
			for _, member := range s.Spec.QueueManagers() {
				s.addToXCF(member)
				s.check(s.DefineDataSet("MQ." + member + ".APP1.SMDS"))
			}
		}
		s.wantNoStart("QM01", "CSQE029E")
		for _, name := range []string{"QSG1APP1", "QSG1CSQ_ADMIN"} {
			_, connectionErr := s.Console("SETXCF FORCE,CONNECTION,STRNAME=" + name + ",CONNAME=ALL")
			_, err := s.Console("SETXCF FORCE,STRUCTURE,STRNAME=" + name)
			s.check(errors.Join(connectionErr, err))
		}
		s.mustStart("QM01", "QM02")
		s.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
		s.wantTexts("QM01", "Q", "logged in-flight prepared late not-archived")
		s.wantTexts("QM02", "PRIVATE", "private late")
	}
}

func TestCSQJU003RejectsInvalidStatements(t *testing.T) {
	t.Parallel()
	fx := newFixture(t, singleSpec())
	if output, code := fx.changeInventory("QM01", "CRESTART CREATE"); code != 8 || !strings.Contains(output, "in use") {
		t.Errorf("with an active queue manager: return code %d:\n%s", code, output)
	}
	fx.mustRun("QM01", "STOP QMGR")
	const archive = "NEWLOG DSNAME=A.B,COPY1VOL=V1,UNIT=SYSDA,"
	for statement, want := range map[string]string{
		"CRESTART CREATE,ENDRBA=062FFF":                     "CSQJ438E",
		"CRESTART CREATE,ENDRBA=06300G":                     "CSQJ222E",
		"CRESTART CREATE,ENDRBA=1000,ENDLRSN=B7133C7222C4":  "CSQJ207E",
		"CRESTART CREATE,ENDRBA=1000,ENDRBA=2000":           "CSQJ224E",
		"CRESTART CREATE,ENDLRSN= B7133C7222C4":             "CSQJ205E",
		"CRESTART CANCEL,ENDRBA=1000":                       "CSQJ207E",
		"CRESTART CANCEL":                                   "CSQJ406E",
		"DELETE DSNAME=MQ.QM01.LOGCOPY1.DS04":               "CSQJ217E",
		"NEWLOG DSNAME=MQ.QM01.LOGCOPY1.DS01,COPY1":         "CSQJ214E",
		"NEWLOG DSNAME=A.B":                                 "CSQJ207E",
		"NEWLOG DSNAME=A.B,COPY1=YES":                       "CSQJ206E",
		"NEWLOG DSNAME=../B,COPY1":                          "CSQJ222E",
		archive + "STARTRBA=1000":                           "CSQJ207E",
		archive + "STARTRBA=1000,ENDRBA=2000":               "CSQJ438E",
		archive + "STARTRBA=3000,ENDRBA=1FFF":               "CSQJ207E",
		archive + "STARTRBA=0,ENDRBA=FFF,\n STARTLRSN=1234": "CSQJ204E", // the keyword is STRTLRSN
		" * not in column 1":                                "CSQJ203E",
	} {
		output, code := fx.changeInventory("QM01", statement+"\nDELETE DSNAME=MQ.QM01.LOGCOPY2.DS03")
		if code != 8 || !strings.Contains(output, want) || !strings.Contains(output, "CSQJ221I") {
			t.Errorf("%s: return code %d, want 8 with %s and the next statement bypassed:\n%s", statement, code, want, output)
		}
	}
	if output, code := fx.changeInventory("QM01", "CRESTART CREATE,\n* the end"); code != 8 || !strings.Contains(output, "CSQJ211E") {
		t.Errorf("unfinished statement: return code %d:\n%s", code, output)
	}
	fx.mustRun("QM01", "START QMGR", "CSQR002I") // nothing was changed
}

func TestActiveLogsCanHaveAnyName(t *testing.T) {
	t.Parallel()
	fx := newFixture(t, singleSpec())
	fx.mustRun("QM01", "STOP QMGR")
	fx.check(errors.Join(fx.DefineDataSet("OTHER.FIRST"), fx.DefineDataSet("OTHER.SECOND")))
	fx.mustChangeInventory("QM01", "NEWLOG DSNAME=OTHER.FIRST,COPY1\nNEWLOG DSNAME=OTHER.SECOND,COPY2")
	fx.mustRun("QM01", "START QMGR")
	fx.archiveLogs()
	fx.archiveLogs()
	fx.mustRun("QM01", "ARCHIVE LOG", "COPY 2 ACTIVE LOG DATA SET IS DSNAME=OTHER.SECOND")
	fx.putText("QM01", "Q", "kept")
	for _, c := range []struct{ got, want error }{
		{fx.DeleteDataSet("OTHER.FIRST"), ErrInUse},
		{fx.DefineDataSet(fx.newestArchive("QM01")), fs.ErrExist},
		{fx.CopyDataSet("OTHER.FIRST", "OTHER.MISSING"), fs.ErrNotExist},
		{fx.DeleteDataSet("../config.json"), ErrInvalid},
		{fx.Crash("QM01"), nil},
		{fx.DeleteDataSet("OTHER.FIRST"), nil},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("got %v, want %v", c.got, c.want)
		}
	}
	fx.mustRun("QM01", "START QMGR")
	fx.wantTexts("QM01", "Q", "kept")
}

// logEnds returns the end of every member's log, for comparison.
func logEnds(g *Group) (ends [maxMembers]uint64) {
	for i, m := range g.Members {
		ends[i] = m.EndRBA
	}
	return ends
}
