package zossim

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// See helpers_test.go for the fixture: a queue-sharing group with the members QM01, QM02
// and QMBK, and the queue Q in structure APP1. putMessages takes a member, a count and a
// size in bytes. In mustRun and expectFailure, the strings after the command must appear
// in its output.

// The parsers that read real systems must read all of the simulator's responses, and the
// values that they parse must match the simulator's status.
func TestProductionParsersReadEveryResponse(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 5, 100<<10)
	fx.backUp()
	fx.mustRun("QM02", "ARCHIVE LOG")
	g := fx.observe()
	if len(g.Findings) > 0 || len(g.Unanswered) > 0 || len(g.Failures()) > 0 {
		t.Fatalf("got findings %v, missing data %v, failures %v; want none", g.Findings, g.Unanswered, g.Failures())
	}
	for i, want := range fx.Status().Members {
		m := g.Members[i]
		// the second copy of each archive log
		archives := m.BSDS.Archive[1]
		// Each archive log has four catalog entries: two copies, each with a copy of the
		// bootstrap data set (BSDS).
		if len(archives) != want.Archives || len(m.Archives.NonVSAM) != 4*want.Archives || m.Log.Latest.Value() != want.LogBytes || m.Usage.Restart.Value() != want.RestartRBA {
			t.Errorf("%s: parsed %+v, want %+v", m.Name, m, want)
		}
		for _, a := range archives {
			if a.Start.Value()%pageSize != 0 || a.End.Value()%pageSize != pageSize-1 || !a.StartLRSN.Before(a.EndLRSN) {
				t.Errorf("archive log is not page-aligned or has an empty LRSN range: %+v", a)
			}
		}
	}
}

// Each CFLEVEL (functional level) of a coupling facility structure adds features. At
// level 2, a structure rejects persistent messages, and its failure ends all members.
// Level 3 accepts persistent messages of up to 63 KiB. Level 4 offloads larger ones to
// Db2, and level 5 can offload them to a shared message data set (SMDS).
func TestEachCFLevelAddsFeatures(t *testing.T) {
	fx := newFixture(t, smallSpec())
	const persistent, nonpersistent = true, false
	put := func(persistent bool, size int) error {
		return fx.Connect("QM01").Put(t.Context(), "X", engine.Message{Persistent: persistent, Body: make([]byte, size)})
	}
	fx.mustRun("QM01", "DEFINE CFSTRUCT(APP2) CFLEVEL(2)")
	fx.mustRun("QM01", "DEF QL(X) QSGDISP(SHARED) CFSTRUCT(APP2)")
	if err := put(persistent, 1); !errors.Is(err, ErrNotPersistent) {
		t.Errorf("persistent put at CFLEVEL(2): got %v, want ErrNotPersistent", err)
	}
	fx.check(errors.Join(put(nonpersistent, 63<<10), fx.FailStructure("APP2")))
	if fx.Active("QSG1") {
		t.Error("members survived the failure of a CFLEVEL(2) structure")
	}
	fx.mustRun("QM01", "START QMGR")
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP2) CFLEVEL(3) RECOVER(YES)")
	if err := put(persistent, 63<<10+1); !errors.Is(err, ErrMessageTooBig) {
		t.Errorf("put of more than 63 KiB at CFLEVEL(3): got %v, want ErrMessageTooBig", err)
	}
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP2) CFLEVEL(4)")
	fx.check(put(persistent, 63<<10+1))

	fx.mustRun("QM01", "ALTER CFSTRUCT(APP2) CFLEVEL(5)")
	fx.mustRun("QM01", "DISPLAY CFSTRUCT(APP2) ALL", "OFFLOAD(DB2)", "OFFLD1SZ(64K)")
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP2) DSGROUP('MQ.*.APP2') DSBLOCK(32K)")
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP2) OFFLOAD(SMDS)")
	fx.check(put(persistent, 63<<10+1))
	fx.mustRun("QM01", "DISPLAY CFSTATUS(APP2)", "OFFLDUSE(BOTH)")
	fx.mustRun("QM01", "DISPLAY QUEUE(X) CURDEPTH", "CURDEPTH(2)")

	fx.mustRun("QM01", "DEFINE CFSTRUCT(APP3) CFLEVEL(5) DSGROUP('MQ.*.APP3')")
	fx.mustRun("QM01", "DISPLAY CFSTRUCT(APP3) ALL", "OFFLOAD(SMDS)", "OFFLD1SZ(32K)", "DSBLOCK(256K)", "DSBUFS(100)", "RECOVER(NO)")
}

// badCommands maps invalid commands to the message ID or text that their rejection must
// contain. Some are invalid only in the state that TestBadCommandsChangeNothing sets up:
// QM02 is stopped, APP1 holds a message, and NOREC is a structure that is not
// recoverable. The commands also seed FuzzConsole.
var badCommands = map[string]string{
	"BACKUP CFSTRUCT(APP1":                                    "CSQ9004E",
	"BACKUP":                                                  "CSQ9001E",
	"DELETE CFSTRUCT(APP1)":                                   "CSQ9001E",
	"BACKUP CFSTRUCT":                                         "CSQ9010E",
	"BACKUP CFSTRUCT(NONE)":                                   "CSQM125I",
	"BACKUP CFSTRUCT(NOREC)":                                  "CSQE108E",
	"BACKUP CFSTRUCT(APP1) EXCLINT(29)":                       "CSQ9015E",
	"BACKUP CFSTRUCT(APP1) EXCLINT(30) EXCLINT(30)":           "CSQ9000E",
	"BACKUP CFSTRUCT(APP1) CMDSCOPE(*)":                       "CSQ9015E",
	"BACKUP CFSTRUCT(APP1) CMDSCOPE(QM02)":                    "CSQN135E",
	"BACKUP CFSTRUCT(APP1) COLOR(RED)":                        "CSQ9001E",
	"RECOVER CFSTRUCT(APP1)":                                  "CSQE102E",
	"RECOVER CFSTRUCT(CSQSYSAPPL,APP1) TYPE(PURGE)":           "CSQE102E",
	"RESET CFSTRUCT(APP1)":                                    "CSQ9009E",
	"RESET CFSTRUCT(NOREC) ACTION(FAIL)":                      "CSQM150I",
	"DEFINE CFSTRUCT(APP1)":                                   "CSQM095I",
	"DEFINE CFSTRUCT(CSQ_ADMIN)":                              "CSQ9015E",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(6)":                         "CSQ9015E",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(2) RECOVER(YES)":            "CSQM150I",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(4) OFFLOAD(SMDS)":           "CSQM150I",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(5)":                         "REQUIRES DSGROUP",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(5) DSGROUP('../*')":         "CSQ9015E",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(5) DSGROUP(MQ.*.BSDS01)":    "CSQ9015E",
	"DEFINE CFSTRUCT(NEW) CFLEVEL(5) DSGROUP(MQ.*.APP1.SMDS)": "CSQ9015E",
	"ALTER CFSTRUCT(APP1) CFLEVEL(4)":                         "CSQ9015E",
	"ALTER CFSTRUCT(APP1) DSBUFS(7) DSBLOCK(128K)":            "CSQM162I",
	"ALTER CFSTRUCT(APP1) DSBUFS(7) OFFLD1SZ(65K)":            "CSQ9015E",
	"ALTER CFSTRUCT(APP1) RECOVER(NO)":                        "CSQM162I",
	"ALTER SMDS(*) CFSTRUCT(APP1) DSEXPAND(NO) DSBUFS(10000)": "CSQ9015E",
	"ALTER SMDS(QM09) CFSTRUCT(APP1) DSBUFS(1)":               "CSQM125I",
	"RESET SMDS(*) CFSTRUCT(APP1) STATUS(FAILED)":             "CSQM150I",
	"STOP SMDSCONN(*)":                                        "CSQ9009E",
	"DEFINE QLOCAL(Q)":                                        "CSQM095I",
	"DEFINE QLOCAL(NEW) QSGDISP(SHARED)":                      "CSQ9009E",
	"START QMGR":                                              "CSQY003I",
	"STOP QMGR MODE(NOW)":                                     "CSQ9015E",
	"ARCHIVE LOG(X)":                                          "CSQ9011E",
	"DISPLAY CFSTATUS(*) TYPE(NONE)":                          "CSQ9015E",
}

func TestBadCommandsChangeNothing(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 1, 10)
	fx.mustRun("QM01", "DEFINE CFSTRUCT(NOREC)")
	fx.mustRun("QM02", "STOP QMGR")
	fx.check(fx.FailStructure("CSQSYSAPPL"))
	state := func() string {
		content, err := json.Marshal([]any{fx.state, fx.snapshot(), fx.Status()})
		fx.check(err)
		return string(content)
	}
	before := state()
	for command, message := range badCommands {
		// CSQ9023E is the message for abnormal completion.
		fx.expectFailure("QM01", command, message, "CSQ9023E")
		if state() != before {
			t.Fatalf("%s changed the group", command)
		}
	}
}

func FuzzConsole(f *testing.F) {
	for command := range badCommands {
		f.Add(command)
	}
	fx := newFixture(f, smallSpec())
	f.Fuzz(func(t *testing.T, command string) {
		result, err := fx.MQSC("QM01", command)
		if errors.Is(err, engine.ErrStopped) {
			result, err = fx.MQSC("QM01", "START QMGR")
		}
		// Every response must have a completion message: CSQ9022I (normal) or CSQ9023E
		// (abnormal).
		if text := strings.Join(result.Lines, "\n"); err != nil || !strings.Contains(text, "CSQ902") {
			t.Errorf("got error %v, want a response with a completion message:\n%s", err, text)
		}
	})
}

func TestQueriesCannotChangeTheGroup(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.mustRun("QM01", "ARCHIVE LOG")
	archive := fx.mustFindFile("MQ.QM01.ARC1.*.A0000001")
	for language, text := range map[mq.Language]string{
		mq.MQSC: "RESET CFSTRUCT(APP1) ACTION(FAIL)", mq.IDCAMS: "DELETE " + archive[strings.Index(archive, "MQ.QM01"):],
	} {
		if _, err := fx.Query(t.Context(), mq.Query{Language: language, QueueManager: "QM01", Text: text}); err == nil {
			t.Errorf("%s was accepted as a query", text)
		}
	}
	// Q can still be read, so the structure has not failed, and the archive log still
	// exists.
	fx.wantDepth(0)
	fx.mustFindFile("MQ.QM01.ARC1.*.A0000001")
}

// DELETE refuses an archive log that has not expired (here, after one day) and any file
// that is not an archive log. HMIGRATE moves an archive log to the directory "migrated",
// where a recovery can still read it.
func TestDeleteAndMigrate(t *testing.T) {
	spec := smallSpec()
	spec.Retention = 1 // days
	fx := newFixture(t, spec)
	fx.putMessages("QM01", 100, 4000)
	submit := func(language mq.Language, text string, want string) {
		t.Helper()
		resp, err := fx.Submit(mq.Query{Language: language, QueueManager: "QM01", Text: text})
		fx.check(err)
		fx.wantContains(string(resp.Body), want)
	}
	// These are the two copies of the first archive log of QM01.
	const copy1, copy2 = "'MQ.QM01.ARC1.D2026005.T0600000.A0000001'", "'MQ.QM01.ARC2.D2026005.T0600000.A0000001'"
	submit(mq.IDCAMS, "DELETE "+copy1+" NONVSAM NOPURGE", "RETURN CODE IS 84") // refused: not expired yet
	fx.advanceMinutes(24 * 60)
	submit(mq.IDCAMS, "DELETE "+copy1+" NONVSAM NOPURGE", "IDC0550I") // deleted
	submit(mq.IDCAMS, "DELETE "+copy1, "IDC3012I")                    // not found
	submit(mq.IDCAMS, "DELETE '../config.json'", "NOT DELETED")
	submit(mq.TSO, "HMIGRATE "+copy2+" WAIT", "ARC1000I") // migrated
	submit(mq.TSO, "HMIGRATE "+copy1+" WAIT", "ARC1001I") // failed, because copy 1 was deleted
	if _, err := os.Stat(fx.dir + "/migrated/" + strings.Trim(copy2, "'")); err != nil {
		t.Error(err)
	}
	fx.check(fx.FailStructure("APP1"))
	fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)") // reads the migrated copy
	fx.wantDepth(100)
}

// An archive log keeps the parameters with which it was written.
func TestSetArchive(t *testing.T) {
	fx := newFixture(t, smallSpec())
	for _, parameters := range []string{"DEFAULT", "CATALOG(YES) ARCRETN(2)", "UNIT(SYSDA) CATALOG(NO) TSTAMP(YES)"} {
		fx.advanceMinutes(24 * 60)
		fx.mustRun("QM01", "SET ARCHIVE "+parameters)
		fx.mustRun("QM01", "ARCHIVE LOG")
	}
	catalog, err := fx.Catalog()
	fx.check(err)
	var got []string
	for _, entry := range catalog.NonVSAM {
		if strings.Contains(entry.Name, ".ARC1.") && strings.Contains(entry.Name, ".A000") {
			got = append(got, fmt.Sprintf("%s %s %s", entry.Name, entry.Volumes[0].Serial, entry.Expiration.Day.Format(time.DateOnly)))
		}
	}
	want := []string{"MQ.QM01.ARC1.A0000002 MQT001 2026-01-09", "MQ.QM01.ARC1.D26008.T0600000.A0000003 MQA001 2026-01-10"}
	if !slices.Equal(got, want) {
		t.Errorf("the catalog has %q, want %q", got, want)
	}
}
