package runmqsc

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// See helpers_test.go for newFakeManager and run. The tests compare message IDs, whose
// texts are in the catalog of package amqerr. An ID that ends in I reports success,
// except for the syntax error AMQ8405I. An ID that ends in E or S reports a failure, such
// as:
//
//	AMQ8147E  object not found
//	AMQ8150E  object already exists
//	AMQ8151E  object has a different type
//	AMQ8404E  command failed
//
// got.attribute(0, name) returns an attribute of the first object that a command
// displays.

// DEFINE, ALTER and DELETE reply with the right message for each kind of object, and LIKE
// copies attributes. The steps run in order on one queue manager.
func TestDefine(t *testing.T) {
	fake := newFakeManager("9.4")
	for _, step := range []struct {
		command, wantIDs string
	}{
		{"DEFINE QLOCAL(A) DESCR('x') MAXDEPTH(10) NOSHARE", "AMQ8006I"},
		{"DEFINE QLOCAL(A)", "AMQ8150E"},
		{"DEFINE QLOCAL(A) NOREPLACE", "AMQ8150E"},
		{"DEFINE QALIAS(A) TARGET(B)", "AMQ8150E"},
		{"DEFINE QALIAS(A) TARGET(B) REPLACE", "AMQ8150E"},
		{"DEF QL(B) LIKE(A) MAXDEPTH(20)", "AMQ8006I"},
		{"DEFINE QLOCAL(C) LIKE(NONE)", "AMQ8147E"},
		{"ALTER QLOCAL(A) PUT(DISABLED) TRIGGER", "AMQ8008I"},
		{"ALTER QLOCAL(NONE) PUT(DISABLED)", "AMQ8147E"},
		{"DEFINE PROCESS(P) APPLICID('/bin/true')", "AMQ8010I"},
		{"ALTER PROCESS(P) USERDATA(x)", "AMQ8012I"},
		{"DELETE PROCESS(P)", "AMQ8011I"},
		{"DELETE PROCESS(P)", "AMQ8147E"},
		{"DEFINE NAMELIST(N) NAMES(A,B)", "AMQ8552I"},
		{"DEFINE CHANNEL(TO.QM2) CHLTYPE(SDR) CONNAME('host(1414),other(1415)') XMITQ(QM2)", "AMQ8014I"},
		{"ALTER CHANNEL(TO.QM2) CHLTYPE(SDR) DISCINT(0)", "AMQ8016I"},
		{"ALTER CHANNEL(TO.QM2) CHLTYPE(SVR) DISCINT(0)", "AMQ8151E"},
		{"DEFINE CHANNEL(TO.QM2) CHLTYPE(SVRCONN) REPLACE", "AMQ8151E"},
		{"DEFINE CHANNEL(TO.QM2) CHLTYPE(CLNTCONN)", "AMQ8014I"},
		{"DELETE CHANNEL(TO.QM2) CHLTABLE(CLNTTAB)", "AMQ8015I"},
		{"DELETE CHANNEL(TO.QM2)", "AMQ8015I"},
		{"DEFINE LISTENER(L) TRPTYPE(TCP) PORT(1414)", "AMQ8626I"},
		{"DEFINE SERVICE(S) STARTCMD('/bin/true')", "AMQ8625I"},
		{"DEFINE TOPIC(T) TOPICSTR('orders/new')", "AMQ8690I"},
		{"DEFINE SUB(U) TOPICSTR('orders/#') DEST(A)", "AMQ8094I"},
		{"DEFINE AUTHINFO(O) AUTHTYPE(OCSP) OCSPURL('http://x')", "AMQ8563I"},
		{"SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP(x) AUTHADD(GET)", "AMQ8404E"},
		{"REFRESH SECURITY TYPE(CONNAUTH)", "AMQ8560I"},
		{"PING QMGR", "AMQ8415I"},
	} {
		if got := run(t, fake, step.command); got.messageIDs() != step.wantIDs {
			t.Errorf("%s: got message IDs %s, want %s; output:\n%s", step.command, got.messageIDs(), step.wantIDs, got.text)
		}
	}
	got := run(t, fake, "DISPLAY QLOCAL(B)")
	for name, want := range map[string]string{"DESCR": "x", "MAXDEPTH": "20", "PUT": "ENABLED", "CRDATE": "2026-05-28", "CRTIME": "02.00.03"} {
		if got.attribute(0, name) != want {
			t.Errorf("%s(%s), want %s", name, got.attribute(0, name), want)
		}
	}
	if !strings.Contains(got.text, "NOSHARE") {
		t.Error("LIKE did not copy NOSHARE")
	}
	// Only DESCR, MAXDEPTH, SHARE and the four dates and times are stored.
	if o, _ := fake.Object(engine.Ref{Kind: engine.Queue, Name: "B"}); len(o.Attributes) != 7 {
		t.Errorf("default values were stored: %v", o.Attributes)
	}
}

// A new object inherits the attributes of the default object of its type. DEFINE with
// REPLACE resets omitted attributes to those defaults.
func TestDefaults(t *testing.T) {
	fake := newFakeManager("9.4")
	run(t, fake, "ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) DEFPSIST(YES)", "DEFINE QLOCAL(A) MAXDEPTH(3)")
	if got := run(t, fake, "DISPLAY QLOCAL(A)"); got.attribute(0, "DEFPSIST") != "YES" || got.attribute(0, "MAXDEPTH") != "3" {
		t.Errorf("want DEFPSIST to be inherited, got:\n%s", got.text)
	}
	run(t, fake, "DEFINE QLOCAL(A) DESCR('again') REPLACE")
	if got := run(t, fake, "DISPLAY QLOCAL(A)"); got.attribute(0, "MAXDEPTH") != "5000" || got.attribute(0, "DESCR") != "again" || got.attribute(0, "DEFPSIST") != "YES" {
		t.Errorf("want REPLACE to reset MAXDEPTH, got:\n%s", got.text)
	}
	run(t, fake, "DELETE QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE)")
	if got := run(t, fake, "DEFINE QLOCAL(B)", "DISPLAY QLOCAL(B) DEFPSIST"); got.attribute(0, "DEFPSIST") != "NO" || got.code != ExitOK {
		t.Errorf("want the built-in defaults without a default object, got:\n%s", got.text)
	}
}

// DELETE needs PURGE if a queue has messages (AMQ8143). DELETE and CLEAR fail if the
// queue has uncommitted messages (AMQ8148) or does not exist (AMQ8147).
func TestDeleteAndClear(t *testing.T) {
	fake := newFakeManager("9.4")
	addQueue := func(name string, depth, uncommitted int) {
		fake.objects = append(fake.objects, engine.Object{Ref: engine.Ref{Kind: engine.Queue, Name: name}, Depth: depth, Uncommitted: uncommitted})
	}
	addQueue("FULL", 3, 0)
	addQueue("BUSY", 3, 1)
	addQueue("DEEP", 3, 0)
	for _, step := range []struct{ command, ids string }{
		{"DELETE QLOCAL(FULL)", "AMQ8143E"}, {"DELETE QLOCAL(FULL) NOPURGE", "AMQ8143E"}, {"DELETE QLOCAL(BUSY) PURGE", "AMQ8148E"},
		{"CLEAR QLOCAL(BUSY)", "AMQ8148E"}, {"CLEAR QLOCAL(NONE)", "AMQ8147E"}, {"CLEAR QLOCAL(FULL)", "AMQ8022I"}, {"DELETE QLOCAL(FULL)", "AMQ8007I"},
		{"DELETE QL(DEEP) PURGE", "AMQ8007I"}, {"DELETE QLOCAL(DEEP)", "AMQ8147E"},
	} {
		got := run(t, fake, step.command)
		if wantSuccess := strings.HasSuffix(step.ids, "I"); got.messageIDs() != step.ids || wantSuccess != (got.code == ExitOK) {
			t.Errorf("%s: got %s and exit code %d, want %s", step.command, got.messageIDs(), got.code, step.ids)
		}
	}
}

// ALTER QMGR sets attributes, but rejects logger events on a circular log.
func TestAlterManager(t *testing.T) {
	fake := newFakeManager("9.4")
	got := run(t, fake, "ALTER QMGR IMGSCHED(AUTO) IMGINTVL(OFF) IMGLOGLN(100) IMGRCOVO(NO) IMGRCOVQ(NO) DEADQ(SYSTEM.DEAD.LETTER.QUEUE) LOGGEREV(ENABLED) FORCE", "DISPLAY QMGR")
	for name, want := range map[string]string{
		"IMGSCHED": "AUTO", "IMGINTVL": "OFF", "IMGLOGLN": "100", "IMGRCOVO": "NO", "IMGRCOVQ": "NO", "DEADQ": "SYSTEM.DEAD.LETTER.QUEUE", "LOGGEREV": "ENABLED",
		"QMID": "QM1_2026-05-01_08.00.00", "ALTDATE": "2026-05-28", "CRDATE": "2026-05-01",
	} {
		if got.attribute(0, name) != want {
			t.Errorf("%s(%s), want %s", name, got.attribute(0, name), want)
		}
	}
	fake.status.Log.Kind = extents.Circular
	if got := run(t, fake, "ALTER QMGR LOGGEREV(ENABLED) DESCR('x')"); got.messageIDs() != "AMQ8518E" || fake.managerAttrs["DESCR"] != "" {
		t.Errorf("want the whole command to be rejected on a circular log, got:\n%s", got.text)
	}
	if got := run(t, fake, "ALTER QMGR LOGGEREV(DISABLED)"); got.messageIDs() != "AMQ8005I" {
		t.Errorf("want disabling logger events to succeed, got:\n%s", got.text)
	}
}

// A script written by dmpmqcfg, IBM's command that dumps a queue manager's configuration,
// runs without errors, except for its authority records. Its values are displayed
// unchanged.
func TestLoadDmpmqcfgScript(t *testing.T) {
	body, err := os.ReadFile("../../../format/mqsc/testdata/dmpmqcfg.mqsc")
	if err != nil {
		t.Fatal(err)
	}
	fake := newFakeManager("9.4.2")
	got := run(t, fake, string(body))
	var failed []string
	for _, m := range got.response.Messages {
		if !strings.HasSuffix(m.ID, "I") || m.Is("AMQ8405") {
			failed = append(failed, m.ID)
		}
	}
	if !slices.Equal(failed, []string{"AMQ8404E", "AMQ8404E"}) { // SET CHLAUTH, SET AUTHREC
		t.Errorf("got failures %v, want only those of the two authority commands:\n%s", failed, got.text)
	}
	for _, test := range []struct{ command, name, want string }{
		{"DIS QMGR", "DESCR", "Orders (EU) - don't purge; ask first"}, {"DIS QMGR", "IMGSCHED", "AUTO"},
		{"DIS QL(ORDERS.IN)", "DESCR", "Auftr+äge; it's +1 (or -1)"}, {"DIS CHANNEL(TO.QM2)", "CONNAME", "10.0.0.42(1414),qm2.example(1414)"},
		{"DIS NAMELIST(SPLIT)", "DESCR", "a long text that goes on in the next line, and in one more"}, {"DIS SUB(ORDERS.AUDIT)", "SELECTOR", "Country = 'DE' AND (Amount > 100)"},
	} {
		if got := run(t, fake, test.command); got.attribute(0, test.name) != test.want {
			t.Errorf("%s: %s(%s), want %s", test.command, test.name, got.attribute(0, test.name), test.want)
		}
	}
}
