package multi

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/xarm"
)

// failureCase is a command with its expected exit code and text on standard error.
type failureCase struct {
	argv   string
	code   int
	stderr string
}

func TestErrorsWithoutQueueManager(t *testing.T) {
	m := newTestHost(t, Settings{})
	for _, r := range []failureCase{
		{"crtmqm", exitBadParameter, "Usage: crtmqm"},
		{"crtmqm -lc -ll QM1", exitBadParameter, "only one of"},
		{"crtmqm -lr here QM1", exitBadParameter, "not simulated"},
		{"crtmqm -lp many QM1", exitBadParameter, "-lp many"},
		{"crtmqm -ll -! QM1", exitBadParameter, "unknown flag -!"},
		{"crtmqm -lf 63 QM1", exitBadLogSize, "63"},
		{"crtmqm -lf 65536 QM1", exitBadLogSize, "65536"},
		{"crtmqm -lp 500 -ls 12 QM1", exitBadLogSize, "512"},
		{"crtmqm QM-1", exitNameError, "AMQ7048E"},
		{"crtmqm " + strings.Repeat("Q", 49), exitNameError, "AMQ7048E"},
		{"crtmqm -ld /elsewhere QM1", exitBadLogLocation, "/elsewhere"},
		{"crtmqm -md relative QM1", exitBadLogLocation, "relative"},
		{"strmqm QM1", exitNoManager, "AMQ8118E: IBM MQ queue manager does not exist."},
		{"strmqm", exitNameError, "AMQ7069S: No default queue manager is defined."},
		{"endmqm QM1", exitNoManager, "AMQ8118E"},
		{"endmqm", exitBadParameter, "Usage: endmqm"},
		{"dltmqm QM1", exitNoManager, "AMQ8118E"},
		{"dspmq -m QM1", exitNameError, "AMQ7048E"},
		{"dspmq QM1", exitBadArguments, "Usage: dspmq"},
		{"dspmqinf QM1", exitNameError, "AMQ7048E"},
		{"runmqsc QM1", 20, ""},
		{"runmqsc", 20, "AMQ7069S"},
		{"rcdmqimg -m QM1 -t all *", exitNameError, "AMQ7048E"},
		{"rcrmqobj -m QM1 -t all *", exitNameError, "AMQ7048E"},
		{"dmpmqlog -m QM1", exitNameError, "AMQ7048E"},
		{"dspmqtrn -m QM1", exitNameError, "AMQ7048E"},
		{"rm -rf /", exitCommandNotFound, "rm: command not found"},
	} {
		m.mustFail(r.code, r.stderr, strings.Fields(r.argv)...)
	}
	if out := m.mustRun("dspmq"); out != "" {
		t.Errorf("%q", out)
	}
	for _, dir := range []string{"qmgrs", "log"} {
		if entries, err := os.ReadDir(filepath.Join(m.root, "var/mqm", dir)); err != nil || len(entries) != 0 {
			t.Errorf("%s: %v, %v", dir, entries, err)
		}
	}
}

func TestQueueManagerLifecycle(t *testing.T) {
	m := newTestHost(t, Settings{})
	out := m.mustRun("/opt/mqm/bin/crtmqm", "-q", "-u", "DEAD", "-d", "XMIT", "-c", "our first", "-ll", "-lf", "64", "QM1")
	for _, want := range []string{
		"IBM MQ queue manager 'QM1' created.\n", "Directory '" + m.root + "/var/mqm/qmgrs/QM1' created.\n",
		"The queue manager is associated with installation 'Installation1'.\n", " created. 0 replaced. 0 failed.\n", "Setup completed.\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	m.wantState("Ended normally")
	m.mustFail(exitExists, "AMQ8110S", "crtmqm", "QM1")
	m.mustFail(exitNotAvailable, "AMQ8146E", "endmqm", "QM1")
	m.mustFail(exitNotAvailable, "AMQ8146E", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
	m.mustRun("strmqm") // the default queue manager
	m.wantState("Running")
	m.mustFail(exitRunning, "AMQ7005E", "strmqm", "QM1")
	m.mustFail(exitRunning, "AMQ7005E", "dltmqm", "QM1")
	if out := m.mqsc("DISPLAY QMGR DEADQ DEFXMITQ DESCR"); !strings.Contains(out, "DEADQ(DEAD)") || !strings.Contains(out, "DEFXMITQ(XMIT)") || !strings.Contains(out, "DESCR(our first)") {
		t.Error(out)
	}
	for _, end := range []struct{ flag, state string }{
		{"-c", "Ended normally"}, {"-w", "Ended normally"}, {"-i", "Ended immediately"}, {"-p", "Ended preemptively"},
	} {
		m.mustRun("endmqm", end.flag, "QM1")
		m.wantState(end.state)
		m.mustRun("strmqm", "QM1")
	}
	m.mustFail(exitBadParameter, "one of -c", "endmqm", "-i", "-p", "QM1")
	m.mustRun("endmqm", "-i", "QM1")
	m.mustRun("dltmqm", "QM1")
	if out := m.mustRun("dspmq"); out != "" {
		t.Error(out)
	}
	for _, dir := range []string{"qmgrs/QM1", "log/QM1"} {
		if _, err := os.Stat(filepath.Join(m.root, "var/mqm", dir)); !os.IsNotExist(err) {
			t.Errorf("%s: %v", dir, err)
		}
	}
	m.mustFail(exitNameError, "AMQ7069S", "strmqm")
}

// A controlled shutdown waits for open units of work, even across a suspend and resume.
func TestQuiesce(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	number := m.begin("Q", "late", false)
	m.mustFail(exitStopping, "units of work are open", "endmqm", "-w", "QM1")
	m.wantState("Quiescing")
	m.withHost(func(h *Host) { m.must(h.Tick(t.Context())) })
	m.wantState("Quiescing")
	m.mustFail(exitStopping, "is ending", "strmqm", "QM1")
	m.withManager(func(q *qmgr.Manager) error {
		u, err := q.Unit(number)
		if err != nil {
			return err
		}
		return u.Commit(t.Context())
	})
	m.withHost(func(h *Host) { m.must(h.Tick(t.Context())) })
	m.wantState("Ended normally")
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", "kept", "late")
	// An immediate shutdown overrides quiescing.
	m.begin("Q", "never", false)
	m.mustRun("endmqm", "QM1")
	m.mustRun("endmqm", "-i", "QM1")
	m.wantState("Ended immediately")
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", "kept", "late")
}

func TestDisplayCommands(t *testing.T) {
	m := newTestHost(t, Settings{Release: "9.3.0.1"})
	m.mustRun("crtmqm", "-lc", "-lf", "64", "A.B/C")
	m.mustRun("crtmqm", "-q", "-lf", "64", "QM1")
	m.mustRun("strmqm", "QM1")
	wantOutput := func(want string, argv ...string) {
		t.Helper()
		if got := m.mustRun(argv...); got != want {
			t.Errorf("%q:\n%s\nwant\n%s", argv, got, want)
		}
	}
	column := func(name string) string { return "QMNAME(" + name + ")" + strings.Repeat(" ", 50-len(name)) }
	wantOutput(column("A.B/C")+"STATUS(Ended normally)\n"+column("QM1")+"STATUS(Running)\n", "dspmq")
	wantOutput(column("QM1")+"STATUS(Running)\n    INSTANCE(lnx1) MODE(Active)\n", "dspmq", "-m", "QM1", "-o", "status", "-x")
	wantOutput(column("QM1")+"STATUS(Running) DEFAULT(yes) STANDBY(Not permitted) INSTNAME(Installation1) INSTPATH("+m.root+"/opt/mqm) INSTVER(9.3.0.1)\n",
		"dspmq", "-mQM1", "-o", "all")
	stanza := "QueueManager:\n   Name=A.B/C\n   Prefix=" + m.root + "/var/mqm\n   Directory=A!B&C\n   InstallationName=Installation1\n"
	wantOutput(stanza, "dspmqinf", "A.B/C")
	wantOutput(stanza, "dspmqinf", "-o", "stanza", "A.B/C")
	wantOutput("addmqinf -s QueueManager -v Name=A.B/C -v Prefix="+m.root+"/var/mqm -v Directory=A!B&C\n", "dspmqinf", "-o", "command", "A.B/C")
	version := m.mustRun("dspmqver")
	for _, want := range []string{"Name:        IBM MQ\n", "Version:     9.3.0.1\n", "InstName:    Installation1\n", "DataPath:    " + m.root + "/var/mqm\n", "MaxCmdLevel: 930\n"} {
		if !strings.Contains(version, want) {
			t.Errorf("%q is not in\n%s", want, version)
		}
	}
	wantOutput("9.3.0.1\n", "dspmqver", "-b", "-f", "2")
	m.mqsc("DEFINE QLOCAL(QL.A)")
	files := m.mustRun("dspmqfls", "-m", "QM1", "-t", "queue", "QL.*")
	if want := m.root + "/var/mqm/qmgrs/QM1/queues/QL!A/q\n"; !strings.Contains(files, want) || !strings.Contains(files, "QLOCAL") {
		t.Error(files)
	}
	m.mustFail(exitNothingProcessed, "AMQ7085E", "dspmqfls", "-m", "QM1", "-t", "queue", "NONE")
	// The output of dspmqinf parses as mqs.ini.
	if found, err := mqini.FindManager(mqini.Parse([]byte(stanza)), "A.B/C"); err != nil || found.Directory != "A!B&C" {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestMediaCommands(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mqsc("DEFINE PROCESS(P)", "DEFINE CHANNEL(CH) CHLTYPE(SVRCONN)", "DEFINE QLOCAL(NOIMAGE) IMGRCOVQ(NO)")
	for _, r := range []failureCase{
		{"rcdmqimg -m QM1", exitBadArguments, "unknown object type"},
		{"rcdmqimg -m QM1 -t nothing *", exitBadArguments, "-t nothing"},
		{"rcdmqimg -m QM1 -t all", exitBadArguments, "missing"},
		{"rcdmqimg -m QM1 -t all a.txt b.txt", exitBadArguments, "'*' in quotes"},
		{"rcdmqimg -m QM1 -t qlocal NONE", exitNothingProcessed, "AMQ7085E: Object NONE, type qlocal not found."},
		{"rcdmqimg -m QM1 -t qlocal NONE*", exitNothingProcessed, "AMQ7080E"},
		{"rcdmqimg -m QM1 -t channel CH", exitNotRecoverable, "AMQ7042E: Media image not available for object CH of type channel."},
		{"rcdmqimg -m QM1 -t qlocal NOIMAGE", exitNotRecoverable, ""},
		{"rcrmqobj -m QM1 -t qlocal Q", exitNothingProcessed, "AMQ7082E: Object Q, type qlocal is not damaged."},
		{"rcrmqobj -m QM1 -t all *", exitNothingProcessed, "AMQ7080E"},
	} {
		m.mustFail(r.code, r.stderr, strings.Fields(r.argv)...)
	}
	// A temporary dynamic queue is not logged. Only applications can create one.
	m.withManager(func(q *qmgr.Manager) error {
		ref := engine.Ref{Kind: engine.Queue, Name: "AMQ.REPLY"}
		return q.DefineObject(t.Context(), ref, map[string]string{"DEFTYPE": "TEMPDYN"})
	})
	m.mustFail(135, "AMQ7087", "rcdmqimg", "-m", "QM1", "-t", "qlocal", "AMQ.REPLY")
	m.mustRun("rcdmqimg", "-m", "QM1", "-t", "qlocal", "*")
	if out := m.mustRun("rcdmqimg", "-m", "QM1", "-t", "ql", "Q"); out != "Media image for object Q, type qlocal recorded.\n" {
		t.Error(out)
	}
	for _, args := range []string{"qmgr", "syncfile", "ctlg", "prcs P", "process *", "q *", "* *"} {
		m.mustRun(append([]string{"rcdmqimg", "-m", "QM1", "-t"}, strings.Fields(args)...)...)
	}
	m.put("Q", numberedMessages(0, 60)...)
	seen := len(m.loggedIDs(0))
	r := m.run("", "rcdmqimg", "-m", "QM1", "-l", "-t", "all", "*")
	restart, media := m.oldestRequired()
	if r.Code != 0 || !strings.Contains(string(r.Err), "AMQ7467I: The oldest log file required to start queue manager QM1 is "+restart) ||
		!strings.Contains(string(r.Err), "AMQ7468I: The oldest log file required to perform media recovery of queue manager QM1 is "+media) {
		t.Errorf("%d %s", r.Code, r.Err)
	}
	if restart == "S0000000.LOG" || media == "S0000000.LOG" || strings.Contains(string(r.Out), "CH, type") {
		t.Errorf("%s, %s\n%s", restart, media, r.Out)
	}
	m.wantLogged(seen, "AMQ7467")
	m.wantLogged(seen, "AMQ7468")
	m.checkpoint()
	m.corrupt(m.dataPath("queues/NOIMAGE/q"))
	m.run("DISPLAY QLOCAL(NOIMAGE)\n", "runmqsc", "QM1")
	m.mustFail(exitNotRecoverable, "for object NOIMAGE of type qlocal", "rcrmqobj", "-m", "QM1", "-t", "all", "*")
	m.mustFail(exitObjectDamaged, "AMQ7084E: Object NOIMAGE", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
}

// A circular log has no media images, but rcrmqobj can regenerate two files.
func TestMediaCommandsCircularLog(t *testing.T) {
	m := newRunningHost(t, extents.Circular)
	m.mustFail(exitNoMediaRecovery, "AMQ7044E", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
	m.mustFail(exitNoMediaRecovery, "AMQ7044E", "rcrmqobj", "-m", "QM1", "-t", "all", "*")
	for _, kind := range []string{"syncfile", "clchltab"} {
		if out := m.mustRun("rcrmqobj", "-m", "QM1", "-t", kind); !strings.Contains(out, "type "+kind+" recreated.") {
			t.Error(out)
		}
	}
}

// The client channel definition table tracks every change to client-connection channels.
// A corrupt or missing table is reported as damaged, and rcrmqobj repairs it permanently
// on either log type.
func TestClientChannelTable(t *testing.T) {
	const table = "@ipcc/AMQCLCHL.TAB"
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		wantTable := func(want, absent string) {
			t.Helper()
			content, err := os.ReadFile(m.dataPath(table))
			if err != nil || !bytes.Contains(content, []byte(want)) || absent != "" && bytes.Contains(content, []byte(absent)) {
				t.Errorf("%q, %v: want %s and not %s", content, err, want, absent)
			}
		}
		wantTable("SYSTEM.DEF.CLNTCONN", "TO.QM1")
		m.mqsc("DEFINE CHANNEL(TO.QM1) CHLTYPE(CLNTCONN) CONNAME('first(1414)')")
		wantTable("first(1414)", "")
		m.mqsc("ALTER CHANNEL(TO.QM1) CHLTYPE(CLNTCONN) CONNAME('second(1414)')", "DEFINE CHANNEL(OTHER) CHLTYPE(CLNTCONN) CONNAME('third(1414)')")
		m.mustRun("endmqm", "-i", "QM1") // compacts the file
		m.mustRun("strmqm", "QM1")
		for _, damage := range []func(){
			func() { m.corrupt(m.dataPath(table)) },
			func() { m.must(os.Remove(m.dataPath(table))) },
			func() { m.must(os.WriteFile(m.dataPath(table), []byte("DEFINE CHANNEL(X)"), 0o600)) },
		} {
			seen := len(m.loggedIDs(0))
			damage()
			m.mustRun("endmqm", "-i", "QM1")
			m.mustRun("strmqm", "QM1")
			m.wantLogged(seen, "AMQ7472")
			if out := m.mustRun("rcrmqobj", "-m", "QM1", "-t", "clchltab"); out != "Object AMQCLCHL.TAB, type clchltab recreated.\n" {
				t.Error(out)
			}
			wantTable("TO.QM1", "first(1414)")
			wantTable("second(1414)", "")
			wantTable("third(1414)", "")
			seen = len(m.loggedIDs(0))
			m.crash()
			m.mustRun("strmqm", "QM1")
			m.mustRun("endmqm", "-i", "QM1")
			m.mustRun("strmqm", "QM1")
			if slices.Contains(m.loggedIDs(seen), "AMQ7472") {
				t.Error("table is damaged again after restart")
			}
		}
		// rcrmqobj also rewrites an undamaged table, which drops deleted channels.
		m.mqsc("DELETE CHANNEL(OTHER) CHLTABLE(CLNTTAB)")
		m.mustRun("rcrmqobj", "-m", "QM1", "-t", "clchltab")
		wantTable("TO.QM1", "third(1414)")
	})
}

func TestTransactions(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	if out := m.mustRun("dspmqtrn", "-m", "QM1", "-a"); strings.Contains(out, "AMQ7056") {
		t.Error(out)
	}
	active, inDoubt := m.begin("Q", "active", false), m.begin("Q", "in doubt", true)
	all := m.mustRun("dspmqtrn", "-a", "-m", "QM1")
	for _, want := range []string{"AMQ7056I: Transaction number " + formatTransactionNumber(active), "Status(ACTIVE) ApplTag(APP)", "UOWLog(S0000000.LOG)", "Status(PREPARED)"} {
		if !strings.Contains(all, want) {
			t.Errorf("%q is not in\n%s", want, all)
		}
	}
	if out := m.mustRun("dspmqtrn", "-e", "-m", "QM1"); strings.Contains(out, "ACTIVE") || !strings.Contains(out, "XID(786964)") {
		t.Error(out)
	}
	if out := m.mustRun("dspmqtrn", "-i", "-m", "QM1"); strings.Contains(out, "AMQ7056") {
		t.Error(out)
	}
	m.mustFail(exitUnknownTransaction, "", "rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(active))
	m.mustFail(exitUnknownTransaction, "", "rsvmqtrn", "-m", "QM1", "-b", "0,999")
	m.mustFail(exitBadArguments, "one of", "rsvmqtrn", "-m", "QM1")
	m.mustFail(exitBadArguments, "invalid transaction number", "rsvmqtrn", "-m", "QM1", "-b", "x")
	m.mustRun("rsvmqtrn", "-m", "QM1", "-a") // there are no internally coordinated transactions
	m.mustRun("rsvmqtrn", "-m", "QM1", "-b", formatTransactionNumber(inDoubt))
	m.wantMessages("Q", "kept")
}

// flakyResource is a resource manager that can be unavailable.
type flakyResource struct {
	*xarm.Ledger
	unavailable bool
}

func (a *flakyResource) Commit(ctx context.Context, xid []byte) error {
	if a.unavailable {
		return errors.New("resource manager unavailable")
	}
	return a.Ledger.Commit(ctx, xid)
}

// A transaction whose outcome has not reached a resource manager is listed, across
// restarts, until rsvmqtrn -a delivers it.
func TestTransactionsOfResourceManagers(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mustRun("endmqm", "-i", "QM1")
	m.edit("var/mqm/qmgrs/QM1/qm.ini", "Service:\n   Name=AuthorizationService",
		"XAResourceManager:\n   Name=BANK\n   SwitchFile=bank.so\nService:\n   Name=AuthorizationService")
	m.mustRun("strmqm", "QM1")
	withBank := func(unavailable bool, do func(*Host, *qmgr.Manager, *flakyResource)) {
		t.Helper()
		m.withHost(func(h *Host) {
			ledger, err := xarm.Open(fsys.At(m.root), "bank.json", "BANK")
			m.must(err)
			bank := &flakyResource{ledger, unavailable}
			m.must(h.Manager("QM1").Connect(t.Context(), bank))
			do(h, h.Manager("QM1"), bank)
		})
	}
	withBank(true, func(_ *Host, q *qmgr.Manager, bank *flakyResource) {
		u, err := q.BeginGlobal(t.Context(), "PAY", "BANK")
		m.must(err)
		_, err = u.Put(t.Context(), "Q", engine.Message{Persistent: true, Body: []byte("paid")})
		m.must(err)
		m.must(bank.Add(u.XID(), "A", 10))
		m.must(u.Commit(t.Context()))
	})
	for range 2 {
		if out := m.mustRun("dspmqtrn", "-i", "-m", "QM1"); !strings.Contains(out, "AMQ7104S: Resource manager 1 has prepared. RMName(BANK)") {
			t.Error(out)
		}
		m.mustFail(exitUnresolved, "1 transactions", "rsvmqtrn", "-m", "QM1", "-a")
		m.mustRun("endmqm", "-i", "QM1")
		m.mustRun("strmqm", "QM1")
	}
	withBank(false, func(h *Host, _ *qmgr.Manager, bank *flakyResource) {
		if r := h.Run(t.Context(), []string{"rsvmqtrn", "-m", "QM1", "-a"}, nil); r.Code != exitOK || bank.Balance("A") != 10 {
			t.Errorf("%d %s: %d", r.Code, r.Err, bank.Balance("A"))
		}
	})
	if out := m.mustRun("dspmqtrn", "-m", "QM1"); strings.Contains(out, "BANK") {
		t.Error(out)
	}
	m.wantMessages("Q", "kept", "paid")
}

// Messages around a dump follow the release: older ones have no severity letter.
func TestDumpLogByRelease(t *testing.T) {
	for release, letter := range map[string][2]string{"8.0.0.4": {"", ""}, "9.4.0.0": {"I", "E"}} {
		m := newTestHost(t, Settings{Release: release})
		m.mustRun("crtmqm", "-lf", "64", "QM1")
		out := m.mustRun("dmpmqlog", "-m", "QM1")
		if !strings.HasPrefix(out, "AMQ7701"+letter[0]+": ") || !strings.Contains(out, "\nAMQ7702"+letter[0]+": ") {
			t.Errorf("%s:\n%s", release, out)
		}
		m.mustRun("strmqm", "QM1")
		r := m.run("", "dmpmqlog", "-m", "QM1")
		if out := string(r.Out); !strings.HasPrefix(out, "AMQ7701"+letter[0]+": ") || !strings.Contains(out, "\nAMQ7716"+letter[1]+": ") {
			t.Errorf("%s:\n%s", release, out)
		}
	}
}

// dmpmqlog rejects a running queue manager. Otherwise it dumps from the head, the base,
// an LSN or an extent.
func TestDumpLog(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		r := m.run("", "dmpmqlog", "-m", "QM1")
		if r.Code == 0 || !bytes.Contains(r.Out, []byte("AMQ7701")) || !bytes.Contains(r.Out, []byte("AMQ7716")) || !bytes.Contains(r.Err, []byte("AMQ7005")) {
			t.Errorf("%d\n%s%s", r.Code, r.Out, r.Err)
		}
		m.put("Q", "seen in the dump")
		m.mustRun("endmqm", "-i", "QM1")
		before := m.extents()
		head := m.mustRun("dmpmqlog", "-m", "QM1")
		base := m.mustRun("dmpmqlog", "-b", "-m", "QM1")
		if !strings.Contains(head, "AMQ7702") || !strings.Contains(head, "LOG FILE HEADER") || len(base) <= len(head) || strings.Contains(head, "Put Message") || !strings.Contains(base, "Put Message") {
			t.Errorf("%s", head)
		}
		_, after, _ := strings.Cut(head, "LOG RECORD - LSN <")
		lsn, _, _ := strings.Cut(after, ">")
		if again := m.mustRun("dmpmqlog", "-s", lsn, "-m", "QM1"); again != head {
			t.Errorf("from %s:\n%s", lsn, again)
		}
		dir := m.root + "/var/mqm/log/QM1"
		if again := m.mustRun("dmpmqlog", "-b", "-f", dir, "-m", "QM1"); again != base {
			t.Error("dump with -f differs")
		}
		m.mustFail(exitBadArguments, "invalid LSN", "dmpmqlog", "-s", "1:2", "-m", "QM1")
		m.mustFail(exitBadArguments, "one of", "dmpmqlog", "-b", "-n", "0", "-m", "QM1")
		if kind == extents.Circular {
			m.mustFail(exitBadArguments, "circular", "dmpmqlog", "-n", "0", "-m", "QM1")
		} else if out := m.mustRun("dmpmqlog", "-n", "0", "-m", "QM1"); !strings.Contains(out, "Create Object") {
			t.Error("dump of the first extent has no Create Object record")
		}
		if !slices.Equal(before, m.extents()) {
			t.Error("dmpmqlog changed the log")
		}
	})
}
