package ibmisim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/fsys"
)

const (
	testQueue      = "SYSTEM.DEFAULT.LOCAL.QUEUE"
	changeReceiver = "CHGJRN QMQM1/AMQAJRN *GEN"
	allImages      = "RCDMQMIMG *ALL *ALL DSPJRNDTA(*YES)"
	saveAll        = "SAVOBJ AMQA* QMQM1 *SAVF SAVF(ALL)"
)

// fixture is a system whose queue manager QM1 has a message in each of the detached
// receivers 0 to 2. The save file ALL is empty.
type fixture struct {
	*testing.T
	system *System
	now    time.Time
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t, now: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)}
	dir := t.TempDir()
	var err error
	f.system, err = Create(Options{Dir: dir, Disk: fsys.NoSync(fsys.Dir(dir)), Now: func() time.Time { return f.now }}, 0)
	f.must(err)
	_, err = f.system.CreateManager(Spec{Name: "QM1", Threshold: 64})
	f.must(err)
	t.Cleanup(func() { f.manager().stop(Crashed) })
	f.run("STRMQM", "CRTSAVF ALL")
	for range 3 {
		f.put(1)
		f.run(changeReceiver)
	}
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) manager() *Manager { return f.system.Managers[0] }

func (f *fixture) put(size int) {
	f.Helper()
	f.must(f.manager().Engine().Put(nil, testQueue, engine.Message{Persistent: true, Body: make([]byte, size)}))
}

// try runs a command and returns its output and error.
func (f *fixture) try(command string) (string, error) {
	f.now = f.now.Add(2 * time.Second)
	return f.system.Run(&Job{Name: "000001/QMQM/TEST", User: DefaultUser}, command)
}

func (f *fixture) run(commands ...string) {
	f.Helper()
	for _, command := range commands {
		if output, err := f.try(command); err != nil {
			f.Fatalf("%s: %s%v", command, output, err)
		}
	}
}

// expect checks that the output or the error of a command contains a text.
func (f *fixture) expect(command, want string) {
	f.Helper()
	if output, err := f.try(command); !strings.Contains(fmt.Sprint(output, err), want) {
		f.Errorf("%s: %s%v\nwant %q", command, output, err, want)
	}
}

// expectReceivers checks the last digit and the status of each receiver.
func (f *fixture) expectReceivers(want string) {
	f.Helper()
	var all []string
	for _, r := range f.manager().allReceivers() {
		all = append(all, r.Name[9:]+":"+strings.ToLower(string(r.Status)))
	}
	if got := strings.Join(all, " "); got != want {
		f.Errorf("receivers %s, want %s", got, want)
	}
}

func (f *fixture) expectRecovery(messages int) {
	f.Helper()
	f.run("STRMQM")
	if found, err := f.manager().Engine().Committed(testQueue); len(found) != messages {
		f.Errorf("%d messages, want %d; error %v", len(found), messages, err)
	}
}

// kill opens the system again without saving anything.
func (f *fixture) kill() {
	f.Helper()
	f.manager().Engine().Crash()
	var err error
	f.system, err = Open(f.system.Options)
	f.must(err)
}

func restore(n int) string { return fmt.Sprintf("RSTOBJ AMQA%06d QMQM1 *SAVF SAVF(ALL)", n) }

func TestKillBeforeReceiverChangeIsSaved(t *testing.T) {
	f := newFixture(t)
	f.put(1)
	f.must(f.manager().Engine().Log().Rotate())
	f.kill()
	f.expectReceivers("0:online 1:online 2:online 3:online 4:attached")
	f.expectRecovery(4)
}

func TestKillBeforeReceiverIsClosed(t *testing.T) {
	f := newFixture(t)
	f.must(f.system.WriteFile(f.manager().FileOf(&Receiver{Name: "AMQA000004"}), []byte("begun")))
	f.kill()
	f.expectReceivers("0:online 1:online 2:online 3:attached")
	f.run(changeReceiver)
	f.expectRecovery(3)
}

func TestDeletionSurvivesKill(t *testing.T) {
	f := newFixture(t)
	f.run("DLTJRNRCV QMQM1/AMQA000000 *IGNINQMSG")
	f.kill()
	f.expectReceivers("1:online 2:online 3:attached")
	f.expect("STRMQM", "receiver AMQA000000 in library QMQM1 is not on the system")
}

func TestKillWhileMessageIsSent(t *testing.T) {
	f := newFixture(t)
	name := filepath.Join(f.system.Dir, f.manager().messageQueue().file())
	f.must(os.Truncate(name, f.system.fileSize(f.manager().messageQueue().file())-5))
	f.run(allImages)
	if messages, err := f.system.messages(f.manager().messageQueue()); len(messages) != 3 || messages[1].ID != "AMQ7460" {
		t.Errorf("messages %+v, error %v; want all but the incomplete one", messages, err)
	}
}

func TestRestoreOldestFirst(t *testing.T) {
	f := newFixture(t)
	f.run(saveAll)
	f.expect("DLTJRNRCV QMQM1/AMQA*", "3 objects of type *JRNRCV deleted, 1 not deleted")
	f.must(f.manager().Crash())
	f.run(restore(0), restore(2))
	f.expect("STRMQM", "AMQA000001 in library QMQM1 is not on the system")
	f.run(restore(1))
	f.expect("WRKJRNA QMQM1/AMQAJRN", "01001    AMQA000001")
	f.expect("STRMQM", "AMQA000000 in library QMQM1 is not associated")
	f.expect("CHGJRN QMQM1/AMQAJRN *ASSOC", "1 receiver associated")
	f.expectRecovery(3)
}

func TestFreedReceivers(t *testing.T) {
	f := newFixture(t)
	f.manager().Receivers[2].LockedBy = []string{"000002/QSYS/READER"}
	f.expect(saveAll+" STG(*FREE)", "1 not saved or not freed: AMQA000002")
	f.expectReceivers("0:freed 1:freed 2:saved 3:attached")
	f.expect(saveAll, "CPA4067")
	f.must(f.manager().Crash())
	f.expect("STRMQM", "AMQA000000 in library QMQM1 is FREED")
	f.expect("RSTOBJ *ALL QMQM1 *SAVF SAVF(ALL)", "2 objects restored. 2 not restored")
	f.expectRecovery(3)
	f.expect("ENDJOB READER", "CPC1125")
	f.expect("DLTJRNRCV QMQM1/AMQA*", "3 objects of type *JRNRCV deleted")
}

func TestCompleteCopyReplacesPartial(t *testing.T) {
	f := newFixture(t)
	f.run(saveAll)
	f.put(1)
	f.run(changeReceiver, "CRTSAVF LATER", "SAVOBJ AMQA000003 QMQM1 *SAVF SAVF(LATER)")
	f.must(errors.Join(f.manager().Crash(), f.manager().RemoveReceiver(f.manager().Receivers[3])))
	f.run(restore(3))
	f.expect("STRMQM", "is PARTIAL")
	f.run("RSTOBJ *ALL QMQM1 *SAVF SAVF(LATER)")
	f.expectRecovery(4)
}

func TestReplies(t *testing.T) {
	f := newFixture(t)
	f.run("ADDMQMJRN RMTJRNRDB(OTHER)")
	f.manager().SetRemote(f.manager().Remotes[0], false, 1000)
	f.expect("DLTJRNRCV QMQM1/AMQA000000", "waiting for a reply to CPA705E")
	f.expect("DLTJRNRCV QMQM1/AMQA000000 *IGNINQMSG", "CPF9803")
	f.expect("SNDRPY RPY(G)", "CPF2422")
	f.expect("SNDRPY X'00000001' RPY(I)", "waiting for a reply to CPA7025")
	f.expect("DSPMSG", "waits for a reply, key X'00000003'")
	f.run("SNDRPY RPY(I)")
	f.expectReceivers("1:online 2:online 3:attached")
	f.expect("SNDRPY RPY(I)", "CPF2557")
}

func TestMaintenanceExitProgram(t *testing.T) {
	f := newFixture(t)
	f.run("ADDEXITPGM QIBM_QJO_DLT_JRNRCV DRCV0100 *LOW MQJRNMNT/JRNMAINT")
	f.expect("DLTJRNRCV QMQM1/AMQA000000 *IGNINQMSG", "CPF7023")
	f.run(allImages, changeReceiver)
	f.expect("DLTJRNRCV QMQM1/AMQA* *IGNINQMSG", "CPF7023")
	f.expectReceivers("3:online 4:attached")
	f.run("RMVEXITPGM QIBM_QJO_DLT_JRNRCV DRCV0100 1", "DLTJRNRCV QMQM1/AMQA000003 *IGNINQMSG")
}

func TestReceiverManagement(t *testing.T) {
	f := newFixture(t)
	f.expect("CHGJRN QMQM1/AMQAJRN DLTRCV(*YES)", "CPF70E3")
	f.expect("DLTJRNRCV QMQM1/AMQA* *IGNINQMSG", "CPF2117")
	f.run("CHGJRN QMQM1/AMQAJRN MNGRCV(*USER)")
	f.put(100 << 10)
	f.must(f.system.Tick())
	f.expectReceivers("3:attached")
	f.expect("DSPMSG", "CPF7099")

	f.run("CHGJRN QMQM1/AMQAJRN MNGRCV(*SYSTEM) DLTRCV(*YES)")
	f.must(errors.Join(f.system.Tick(), f.system.Tick()))
	f.expectReceivers("3:online 4:attached")
	f.now = f.now.Add(deleteDelay)
	f.must(f.system.Tick())
	f.expectReceivers("4:attached")
}

func TestStartRecreatesCatalogue(t *testing.T) {
	f := newFixture(t)
	f.run(saveAll, "ENDMQM", "STRMQM", changeReceiver)
	f.must(errors.Join(f.manager().Damage("*CTLG"), f.manager().Engine().Checkpoint(), f.manager().Crash()))
	f.manager().Receivers[3].Damaged = true
	f.expect("STRMQM", "re-creating object QMQMOBJCAT, type *CTLG")
	f.manager().Receivers[3].Damaged = false
	f.expect("STRMQM", "AMQ7461: Object QMQMOBJCAT")
}

func TestInvalidCommands(t *testing.T) {
	f := newFixture(t)
	for command, want := range map[string]string{
		"CRTJRN QGPL/J":                        "Command CRTJRN is not simulated. Use one of: ADDEXITPGM",
		"CHGJRN QMQM1/AMQAJRN MSGQ(Q)":         "Parameter MSGQ is not simulated",
		"SAVOBJ *ALL QMQM1 TAP01 SAVF(ALL)":    "DEV not valid: TAP01. It takes *SAVF.",
		"DLTJRNRCV":                            "JRNRCV required",
		"DLTJRNRCV JRNRCV()":                   "CPD0084",
		"DLTF A B":                             "CPD0031",
		"DLTF A FILE(B)":                       "CPD0041",
		"DLTF FILE('../A')":                    "CPD0084",
		"DLTF FILE(":                           "CPD0020",
		"DSPF '/../../etc/passwd'":             "CPFA0A9",
		"DSPF '/QSYS.LIB/QMQM1.LIB/NO.USRSPC'": "CPFA0A9",
	} {
		f.expect(command, want)
	}
}
