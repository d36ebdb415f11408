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
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/xarm"
)

// These tests run the control commands on a simulated host. See helpers_test.go for
// testHost and for newRunningHost, whose queue manager QM1 starts with the message "kept"
// on queue Q.

// failureCase is a command with its expected exit code and text on standard error.
type failureCase struct {
	argv   string
	code   int
	stderr string
}

// On a host without queue managers, each invalid command fails with the right exit code
// and message, and creates nothing.
func TestErrorsWithoutQueueManager(t *testing.T) {
	host := newTestHost(t, Settings{})
	for _, tc := range []failureCase{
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
		{"runmqsc QM1", runmqsc.ExitNotRun, ""},
		{"runmqsc", runmqsc.ExitNotRun, "AMQ7069S"},
		{"rcdmqimg -m QM1 -t all *", exitNameError, "AMQ7048E"},
		{"rcrmqobj -m QM1 -t all *", exitNameError, "AMQ7048E"},
		{"dmpmqlog -m QM1", exitNameError, "AMQ7048E"},
		{"dspmqtrn -m QM1", exitNameError, "AMQ7048E"},
		{"rm -rf /", exitCommandNotFound, "rm: command not found"},
	} {
		host.mustFail(tc.code, tc.stderr, strings.Fields(tc.argv)...)
	}
	if out := host.mustRun("dspmq"); out != "" {
		t.Errorf("dspmq printed %q, want no queue managers", out)
	}
	for _, dir := range []string{"qmgrs", "log"} {
		if entries, err := os.ReadDir(filepath.Join(host.root, "var/mqm", dir)); err != nil || len(entries) != 0 {
			t.Errorf("%s has entries %v (error %v), want an empty directory", dir, entries, err)
		}
	}
}

// A queue manager is created, started, ended in each of the four ways and deleted.
// Commands that do not fit its current state fail.
func TestQueueManagerLifecycle(t *testing.T) {
	host := newTestHost(t, Settings{})
	out := host.mustRun("/opt/mqm/bin/crtmqm", "-q", "-u", "DEAD", "-d", "XMIT", "-c", "our first", "-ll", "-lf", "64", "QM1")
	for _, want := range []string{
		"IBM MQ queue manager 'QM1' created.\n", "Directory '" + host.root + "/var/mqm/qmgrs/QM1' created.\n",
		"The queue manager is associated with installation 'Installation1'.\n", " created. 0 replaced. 0 failed.\n", "Setup completed.\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	host.wantState("Ended normally")
	host.mustFail(exitExists, "AMQ8110S", "crtmqm", "QM1")
	host.mustFail(exitNotAvailable, "AMQ8146E", "endmqm", "QM1")
	host.mustFail(exitNotAvailable, "AMQ8146E", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
	host.mustRun("strmqm") // the default queue manager
	host.wantState("Running")
	host.mustFail(exitRunning, "AMQ7005E", "strmqm", "QM1")
	host.mustFail(exitRunning, "AMQ7005E", "dltmqm", "QM1")
	if out := host.mqsc("DISPLAY QMGR DEADQ DEFXMITQ DESCR"); !strings.Contains(out, "DEADQ(DEAD)") || !strings.Contains(out, "DEFXMITQ(XMIT)") || !strings.Contains(out, "DESCR(our first)") {
		t.Errorf("want the attributes given to crtmqm, got:\n%s", out)
	}
	for _, end := range []struct{ flag, state string }{
		{"-c", "Ended normally"}, {"-w", "Ended normally"}, {"-i", "Ended immediately"}, {"-p", "Ended preemptively"},
	} {
		host.mustRun("endmqm", end.flag, "QM1")
		host.wantState(end.state)
		host.mustRun("strmqm", "QM1")
	}
	host.mustFail(exitBadParameter, "one of -c", "endmqm", "-i", "-p", "QM1")
	host.mustRun("endmqm", "-i", "QM1")
	host.mustRun("dltmqm", "QM1")
	if out := host.mustRun("dspmq"); out != "" {
		t.Errorf("want no queue managers after dltmqm, got:\n%s", out)
	}
	for _, dir := range []string{"qmgrs/QM1", "log/QM1"} {
		if _, err := os.Stat(filepath.Join(host.root, "var/mqm", dir)); !os.IsNotExist(err) {
			t.Errorf("stat of %s after dltmqm: got error %v, want it not to exist", dir, err)
		}
	}
	host.mustFail(exitNameError, "AMQ7069S", "strmqm")
}

// endmqm without -i is a controlled shutdown: the queue manager quiesces, that is, it
// waits for open units of work to end. Host.Tick runs the background work that completes
// the shutdown. The test host is suspended to disk and resumed between commands, and the
// shutdown must survive that.
func TestQuiesce(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	number := host.beginActive("Q", "late")
	host.mustFail(exitStopping, "units of work are open", "endmqm", "-w", "QM1")
	host.wantState("Quiescing")
	host.withHost(func(h *Host) { host.must(h.Tick(t.Context())) })
	host.wantState("Quiescing")
	host.mustFail(exitStopping, "is ending", "strmqm", "QM1")
	host.withManager(func(manager *qmgr.Manager) error {
		u, err := manager.Unit(number)
		if err != nil {
			return err
		}
		return u.Commit(t.Context())
	})
	host.withHost(func(h *Host) { host.must(h.Tick(t.Context())) })
	host.wantState("Ended normally")
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", "kept", "late")
	// An immediate shutdown overrides quiescing.
	host.beginActive("Q", "never")
	host.mustRun("endmqm", "QM1")
	host.mustRun("endmqm", "-i", "QM1")
	host.wantState("Ended immediately")
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", "kept", "late")
}

// dspmq, dspmqinf, dspmqver and dspmqfls print the expected text. In file names, IBM MQ
// replaces "." with "!" and "/" with "&".
func TestDisplayCommands(t *testing.T) {
	host := newTestHost(t, Settings{Release: "9.3.0.1"})
	host.mustRun("crtmqm", "-lc", "-lf", "64", "A.B/C")
	host.mustRun("crtmqm", "-q", "-lf", "64", "QM1")
	host.mustRun("strmqm", "QM1")
	wantOutput := func(want string, argv ...string) {
		t.Helper()
		if got := host.mustRun(argv...); got != want {
			t.Errorf("%q:\n%s\nwant\n%s", argv, got, want)
		}
	}
	nameColumn := func(name string) string { return "QMNAME(" + name + ")" + strings.Repeat(" ", 50-len(name)) }
	wantOutput(nameColumn("A.B/C")+"STATUS(Ended normally)\n"+nameColumn("QM1")+"STATUS(Running)\n", "dspmq")
	wantOutput(nameColumn("QM1")+"STATUS(Running)\n    INSTANCE(lnx1) MODE(Active)\n", "dspmq", "-m", "QM1", "-o", "status", "-x")
	wantOutput(nameColumn("QM1")+"STATUS(Running) DEFAULT(yes) STANDBY(Not permitted) INSTNAME(Installation1) INSTPATH("+host.root+"/opt/mqm) INSTVER(9.3.0.1)\n",
		"dspmq", "-mQM1", "-o", "all")
	stanza := "QueueManager:\n   Name=A.B/C\n   Prefix=" + host.root + "/var/mqm\n   Directory=A!B&C\n   InstallationName=Installation1\n"
	wantOutput(stanza, "dspmqinf", "A.B/C")
	wantOutput(stanza, "dspmqinf", "-o", "stanza", "A.B/C")
	wantOutput("addmqinf -s QueueManager -v Name=A.B/C -v Prefix="+host.root+"/var/mqm -v Directory=A!B&C\n", "dspmqinf", "-o", "command", "A.B/C")
	version := host.mustRun("dspmqver")
	for _, want := range []string{"Name:        IBM MQ\n", "Version:     9.3.0.1\n", "InstName:    Installation1\n", "DataPath:    " + host.root + "/var/mqm\n", "MaxCmdLevel: 930\n"} {
		if !strings.Contains(version, want) {
			t.Errorf("%q is not in\n%s", want, version)
		}
	}
	wantOutput("9.3.0.1\n", "dspmqver", "-b", "-f", "2")
	host.mqsc("DEFINE QLOCAL(QL.A)")
	files := host.mustRun("dspmqfls", "-m", "QM1", "-t", "queue", "QL.*")
	if want := host.root + "/var/mqm/qmgrs/QM1/queues/QL!A/q\n"; !strings.Contains(files, want) || !strings.Contains(files, "QLOCAL") {
		t.Errorf("want the file of local queue QL.A, got:\n%s", files)
	}
	host.mustFail(exitNothingProcessed, "AMQ7085E", "dspmqfls", "-m", "QM1", "-t", "queue", "NONE")
	// The output of dspmqinf parses as mqs.ini.
	if found, err := mqini.FindManager(mqini.Parse([]byte(stanza)), "A.B/C"); err != nil || found.Directory != "A!B&C" {
		t.Errorf("got queue manager %+v, error %v; want directory A!B&C", found, err)
	}
}

// rcdmqimg (record a media image) and rcrmqobj (re-create an object from its image) give
// the right message and exit code for each kind of object and argument.
func TestMediaCommands(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mqsc("DEFINE PROCESS(P)", "DEFINE CHANNEL(CH) CHLTYPE(SVRCONN)", "DEFINE QLOCAL(NOIMAGE) IMGRCOVQ(NO)")
	for _, tc := range []failureCase{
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
		host.mustFail(tc.code, tc.stderr, strings.Fields(tc.argv)...)
	}
	// A temporary dynamic queue is not logged. Only applications can create one.
	host.withManager(func(manager *qmgr.Manager) error {
		ref := engine.Ref{Kind: engine.Queue, Name: "AMQ.REPLY"}
		return manager.DefineObject(t.Context(), ref, map[string]string{"DEFTYPE": "TEMPDYN"})
	})
	host.mustFail(exitTemporaryObject, "AMQ7087", "rcdmqimg", "-m", "QM1", "-t", "qlocal", "AMQ.REPLY")
	host.mustRun("rcdmqimg", "-m", "QM1", "-t", "qlocal", "*")
	if out := host.mustRun("rcdmqimg", "-m", "QM1", "-t", "ql", "Q"); out != "Media image for object Q, type qlocal recorded.\n" {
		t.Errorf("want only the image of Q to be recorded, got:\n%s", out)
	}
	for _, args := range []string{"qmgr", "syncfile", "ctlg", "prcs P", "process *", "q *", "* *"} {
		host.mustRun(append([]string{"rcdmqimg", "-m", "QM1", "-t"}, strings.Fields(args)...)...)
	}
	// Fill the first extent. After new images are recorded, it is no longer required.
	host.put("Q", numberedMessages(0, 60)...)
	loggedBefore := len(host.loggedIDs(0))
	result := host.run("", "rcdmqimg", "-m", "QM1", "-l", "-t", "all", "*")
	restart, media := host.oldestRequired()
	if result.Code != 0 || !strings.Contains(string(result.Err), "AMQ7467I: The oldest log file required to start queue manager QM1 is "+restart) ||
		!strings.Contains(string(result.Err), "AMQ7468I: The oldest log file required to perform media recovery of queue manager QM1 is "+media) {
		t.Errorf("rcdmqimg -l: exit code %d, stderr %s; want 0 and the oldest required extents", result.Code, result.Err)
	}
	if restart == "S0000000.LOG" || media == "S0000000.LOG" || strings.Contains(string(result.Out), "CH, type") {
		t.Errorf("restart needs %s, media recovery %s; want both past the first extent, and no image of channel CH in:\n%s", restart, media, result.Out)
	}
	host.wantLogged(loggedBefore, "AMQ7467")
	host.wantLogged(loggedBefore, "AMQ7468")
	// A damaged queue that was defined without media images cannot be re-created.
	host.checkpoint()
	host.corrupt(host.dataPath("queues/NOIMAGE/q"))
	host.run("DISPLAY QLOCAL(NOIMAGE)\n", "runmqsc", "QM1")
	host.mustFail(exitNotRecoverable, "for object NOIMAGE of type qlocal", "rcrmqobj", "-m", "QM1", "-t", "all", "*")
	host.mustFail(exitObjectDamaged, "AMQ7084E: Object NOIMAGE", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
}

// A circular log has no media images, but rcrmqobj can still regenerate the channel
// synchronization file and the client channel definition table.
func TestMediaCommandsCircularLog(t *testing.T) {
	host := newRunningHost(t, extents.Circular)
	host.mustFail(exitNoMediaRecovery, "AMQ7044E", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
	host.mustFail(exitNoMediaRecovery, "AMQ7044E", "rcrmqobj", "-m", "QM1", "-t", "all", "*")
	for _, kind := range []string{"syncfile", "clchltab"} {
		if out := host.mustRun("rcrmqobj", "-m", "QM1", "-t", kind); !strings.Contains(out, "type "+kind+" recreated.") {
			t.Errorf("want the file to be recreated, got:\n%s", out)
		}
	}
}

// The client channel definition table tracks every change to client-connection channels.
// A corrupt or missing table is reported as damaged (AMQ7472), and rcrmqobj repairs it
// permanently on either log type.
func TestClientChannelTable(t *testing.T) {
	const table = "@ipcc/AMQCLCHL.TAB"
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		wantTable := func(want, absent string) {
			t.Helper()
			content, err := os.ReadFile(host.dataPath(table))
			if err != nil || !bytes.Contains(content, []byte(want)) || absent != "" && bytes.Contains(content, []byte(absent)) {
				t.Errorf("%q, %v: want %s and not %s", content, err, want, absent)
			}
		}
		wantTable("SYSTEM.DEF.CLNTCONN", "TO.QM1")
		host.mqsc("DEFINE CHANNEL(TO.QM1) CHLTYPE(CLNTCONN) CONNAME('first(1414)')")
		wantTable("first(1414)", "")
		host.mqsc("ALTER CHANNEL(TO.QM1) CHLTYPE(CLNTCONN) CONNAME('second(1414)')", "DEFINE CHANNEL(OTHER) CHLTYPE(CLNTCONN) CONNAME('third(1414)')")
		host.mustRun("endmqm", "-i", "QM1") // compacts the file
		host.mustRun("strmqm", "QM1")
		for _, damage := range []func(){
			func() { host.corrupt(host.dataPath(table)) },
			func() { host.must(os.Remove(host.dataPath(table))) },
			func() { host.must(os.WriteFile(host.dataPath(table), []byte("DEFINE CHANNEL(X)"), 0o600)) },
		} {
			loggedBefore := len(host.loggedIDs(0))
			damage()
			host.mustRun("endmqm", "-i", "QM1")
			host.mustRun("strmqm", "QM1")
			host.wantLogged(loggedBefore, "AMQ7472")
			if out := host.mustRun("rcrmqobj", "-m", "QM1", "-t", "clchltab"); out != "Object AMQCLCHL.TAB, type clchltab recreated.\n" {
				t.Errorf("want the table to be recreated, got:\n%s", out)
			}
			wantTable("TO.QM1", "first(1414)")
			wantTable("second(1414)", "")
			wantTable("third(1414)", "")
			loggedBefore = len(host.loggedIDs(0))
			host.crash()
			host.mustRun("strmqm", "QM1")
			host.mustRun("endmqm", "-i", "QM1")
			host.mustRun("strmqm", "QM1")
			if slices.Contains(host.loggedIDs(loggedBefore), "AMQ7472") {
				t.Error("table is damaged again after restart")
			}
		}
		// rcrmqobj also rewrites an undamaged table, which drops deleted channels.
		host.mqsc("DELETE CHANNEL(OTHER) CHLTABLE(CLNTTAB)")
		host.mustRun("rcrmqobj", "-m", "QM1", "-t", "clchltab")
		wantTable("TO.QM1", "third(1414)")
	})
}

// dspmqtrn lists the transactions (AMQ7056) that its flags select, and rsvmqtrn resolves
// only a transaction that is in doubt.
func TestTransactions(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	if out := host.mustRun("dspmqtrn", "-m", "QM1", "-a"); strings.Contains(out, "AMQ7056") {
		t.Errorf("want no transactions yet, got:\n%s", out)
	}
	active, inDoubt := host.beginActive("Q", "active"), host.beginInDoubt("Q", "in doubt")
	all := host.mustRun("dspmqtrn", "-a", "-m", "QM1")
	for _, want := range []string{"AMQ7056I: Transaction number " + formatTransactionNumber(active), "Status(ACTIVE) ApplTag(APP)", "UOWLog(S0000000.LOG)", "Status(PREPARED)"} {
		if !strings.Contains(all, want) {
			t.Errorf("%q is not in\n%s", want, all)
		}
	}
	// 786964 is the transaction ID "xid" in hexadecimal.
	if out := host.mustRun("dspmqtrn", "-e", "-m", "QM1"); strings.Contains(out, "ACTIVE") || !strings.Contains(out, "XID(786964)") {
		t.Errorf("dspmqtrn -e: want only the in-doubt transaction, got:\n%s", out)
	}
	if out := host.mustRun("dspmqtrn", "-i", "-m", "QM1"); strings.Contains(out, "AMQ7056") {
		t.Errorf("dspmqtrn -i: want no internally coordinated transactions, got:\n%s", out)
	}
	host.mustFail(exitUnknownTransaction, "", "rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(active))
	host.mustFail(exitUnknownTransaction, "", "rsvmqtrn", "-m", "QM1", "-b", "0,999")
	host.mustFail(exitBadArguments, "one of", "rsvmqtrn", "-m", "QM1")
	host.mustFail(exitBadArguments, "invalid transaction number", "rsvmqtrn", "-m", "QM1", "-b", "x")
	host.mustRun("rsvmqtrn", "-m", "QM1", "-a") // there are no internally coordinated transactions
	host.mustRun("rsvmqtrn", "-m", "QM1", "-b", formatTransactionNumber(inDoubt))
	host.wantMessages("Q", "kept")
}

// flakyResource is a resource manager (a simulated database of account balances) whose
// commits fail while unavailable is set.
type flakyResource struct {
	*xarm.Ledger
	unavailable bool
}

func (r *flakyResource) Commit(ctx context.Context, xid []byte) error {
	if r.unavailable {
		return errors.New("resource manager unavailable")
	}
	return r.Ledger.Commit(ctx, xid)
}

// A transaction whose outcome has not reached a resource manager is listed, across
// restarts, until rsvmqtrn -a delivers it.
func TestTransactionsOfResourceManagers(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mustRun("endmqm", "-i", "QM1")
	host.editFile("var/mqm/qmgrs/QM1/qm.ini", "Service:\n   Name=AuthorizationService",
		"XAResourceManager:\n   Name=BANK\n   SwitchFile=bank.so\nService:\n   Name=AuthorizationService")
	host.mustRun("strmqm", "QM1")
	const bankDown, bankUp = true, false
	withBank := func(unavailable bool, fn func(*Host, *qmgr.Manager, *flakyResource)) {
		t.Helper()
		host.withHost(func(h *Host) {
			ledger, err := xarm.Open(fsys.Dir(host.root), "bank.json", "BANK")
			host.must(err)
			bank := &flakyResource{ledger, unavailable}
			host.must(h.Manager("QM1").Connect(t.Context(), bank))
			fn(h, h.Manager("QM1"), bank)
		})
	}
	withBank(bankDown, func(_ *Host, manager *qmgr.Manager, bank *flakyResource) {
		u, err := manager.BeginGlobal(t.Context(), "PAY", "BANK")
		host.must(err)
		_, err = u.Put(t.Context(), "Q", engine.Message{Persistent: true, Body: []byte("paid")})
		host.must(err)
		host.must(bank.Add(u.XID(), "A", 10))
		host.must(u.Commit(t.Context()))
	})
	for range 2 {
		if out := host.mustRun("dspmqtrn", "-i", "-m", "QM1"); !strings.Contains(out, "AMQ7104S: Resource manager 1 has prepared. RMName(BANK)") {
			t.Errorf("want BANK to be listed as prepared, got:\n%s", out)
		}
		host.mustFail(exitUnresolved, "1 transactions", "rsvmqtrn", "-m", "QM1", "-a")
		host.mustRun("endmqm", "-i", "QM1")
		host.mustRun("strmqm", "QM1")
	}
	withBank(bankUp, func(h *Host, _ *qmgr.Manager, bank *flakyResource) {
		if result := h.Run(t.Context(), []string{"rsvmqtrn", "-m", "QM1", "-a"}, nil); result.Code != exitOK || bank.Balance("A") != 10 {
			t.Errorf("rsvmqtrn -a: exit code %d, stderr %q, balance %d; want success and balance 10", result.Code, result.Err, bank.Balance("A"))
		}
	})
	if out := host.mustRun("dspmqtrn", "-m", "QM1"); strings.Contains(out, "BANK") {
		t.Errorf("BANK is still listed after rsvmqtrn -a:\n%s", out)
	}
	host.wantMessages("Q", "kept", "paid")
}

// The messages that dmpmqlog prints before and after a dump depend on the MQ release: in
// older releases, message IDs have no severity letter.
func TestDumpLogByRelease(t *testing.T) {
	// For each release: the severity letters of the success and failure messages.
	for release, severity := range map[string][2]string{"8.0.0.4": {"", ""}, "9.4.0.0": {"I", "E"}} {
		host := newTestHost(t, Settings{Release: release})
		host.mustRun("crtmqm", "-lf", "64", "QM1")
		out := host.mustRun("dmpmqlog", "-m", "QM1")
		if !strings.HasPrefix(out, "AMQ7701"+severity[0]+": ") || !strings.Contains(out, "\nAMQ7702"+severity[0]+": ") {
			t.Errorf("%s: want the start and success messages, got:\n%s", release, out)
		}
		host.mustRun("strmqm", "QM1")
		result := host.run("", "dmpmqlog", "-m", "QM1")
		if out := string(result.Out); !strings.HasPrefix(out, "AMQ7701"+severity[0]+": ") || !strings.Contains(out, "\nAMQ7716"+severity[1]+": ") {
			t.Errorf("%s: want the start and failure messages, got:\n%s", release, out)
		}
	}
}

// dmpmqlog rejects a running queue manager. Otherwise it dumps the log from one of four
// starting points: the head (where a restart begins; the default), the base (the start of
// the head's extent), a log sequence number (LSN) or an extent.
func TestDumpLog(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		result := host.run("", "dmpmqlog", "-m", "QM1")
		if result.Code == 0 || !bytes.Contains(result.Out, []byte("AMQ7701")) || !bytes.Contains(result.Out, []byte("AMQ7716")) || !bytes.Contains(result.Err, []byte("AMQ7005")) {
			t.Errorf("want the dump of a running queue manager to fail, got exit code %d, stdout:\n%s, stderr %s", result.Code, result.Out, result.Err)
		}
		host.put("Q", "seen in the dump")
		host.mustRun("endmqm", "-i", "QM1")
		before := host.extents()
		head := host.mustRun("dmpmqlog", "-m", "QM1")
		base := host.mustRun("dmpmqlog", "-b", "-m", "QM1")
		if !strings.Contains(head, "AMQ7702") || !strings.Contains(head, "LOG FILE HEADER") || len(base) <= len(head) || strings.Contains(head, "Put Message") || !strings.Contains(base, "Put Message") {
			t.Errorf("want a complete dump from the head that, unlike the dump from the base, lacks the put; got:\n%s", head)
		}
		_, after, _ := strings.Cut(head, "LOG RECORD - LSN <")
		lsn, _, _ := strings.Cut(after, ">")
		if again := host.mustRun("dmpmqlog", "-s", lsn, "-m", "QM1"); again != head {
			t.Errorf("dump from LSN %s differs from the dump from the head:\n%s", lsn, again)
		}
		dir := host.root + "/var/mqm/log/QM1"
		if again := host.mustRun("dmpmqlog", "-b", "-f", dir, "-m", "QM1"); again != base {
			t.Error("dump with -f differs")
		}
		host.mustFail(exitBadArguments, "invalid LSN", "dmpmqlog", "-s", "1:2", "-m", "QM1")
		host.mustFail(exitBadArguments, "one of", "dmpmqlog", "-b", "-n", "0", "-m", "QM1")
		if kind == extents.Circular {
			host.mustFail(exitBadArguments, "circular", "dmpmqlog", "-n", "0", "-m", "QM1")
		} else if out := host.mustRun("dmpmqlog", "-n", "0", "-m", "QM1"); !strings.Contains(out, "Create Object") {
			t.Error("dump of the first extent has no Create Object record")
		}
		if !slices.Equal(before, host.extents()) {
			t.Error("dmpmqlog changed the log")
		}
	})
}
