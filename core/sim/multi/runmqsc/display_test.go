package runmqsc

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// See helpers_test.go for newFakeManager, run and the methods of its result. MQSC allows
// abbreviations: DIS for DISPLAY, Q for QUEUE, QL for QLOCAL, QS for QSTATUS and so on.

// DISPLAY QMSTATUS ALL prints the attributes in the order of a real 9.4.2 queue manager.
func TestStatusAll(t *testing.T) {
	got := run(t, newFakeManager("9.4.2.0"), "DISPLAY QMSTATUS ALL").body()
	want := `AMQ8705I: Display Queue Manager Status Details.
   QMNAME(QM1)                             TYPE(QMGR)
   STATUS(RUNNING)                         ARCHLOG( )
   ARCHSZ( )                               AUTOCLUS(NONE)
   CHINIT(RUNNING)                         CHKPTCNT(0)
   CHKPTOPS(0)                             CHKPTSZ(0)
   CMDSERV(RUNNING)                        CONNS(6)
   CURRLOG(S0000130.LOG)                   DATFSSZ(SHARED)
   DATFSUSE(SHARED)                        DATPATH(/var/mqm/qmgrs/QM1)
   DISKLSN(<0:0:8:65136>)                  GRPLSN( )
   GRPNAME( )                              GRPROLE(NOTCONFIG)
   HOSTNAME(h1)                            INSTANCE( )
   INSTDESC( )                             INSTNAME(Installation1)
   INSTPATH(/opt/mqm)                      LDAPCONN(INACTIVE)
   LOGEXTSZ(16392)                         LOGFSSZ(SHARED)
   LOGFSUSE(SHARED)                        LOGINUSE(31)
   LOGPATH(/var/mqm/log/QM1/active/)       LOGPRIM(3)
   LOGSEC(2)                               LOGSTRDA(2026-05-19)
   LOGSTRL(<0:0:0:4820>)                   LOGSTRTI(11:32:56)
   LOGTYPE(LINEAR)                         LOGUTIL(40)
   MEDIALOG(S0000104.LOG)                  MEDIASZ(416)
   QMFSSZ(0)                               QMFSUSE(0)
   QUORUM( )                               RECLOG(S0000112.LOG)
   RECSZ(288)                              REUSESZ(0)
   STANDBY(NOPERMIT)                       STARTDA(2026-05-20)
   STARTTI(08.00.00)                       UNICLUS( )`
	if got != want {
		t.Error(cmp.Diff(want, got))
	}
}

// Each keyword is accepted only from the release that introduced it.
func TestStatusByRelease(t *testing.T) {
	keywordsByFirstRelease := map[string][]string{
		"7.5":   {"CURRLOG", "RECLOG", "MEDIALOG", "LOGPATH", "STARTDA", "STARTTI", "CONNS", "CMDSERV", "CHINIT", "INSTNAME", "INSTPATH", "INSTDESC", "STANDBY"},
		"8.0":   {"LDAPCONN"},
		"9.0.2": {"ARCHLOG", "ARCHSZ", "LOGINUSE", "LOGUTIL", "MEDIASZ", "RECSZ", "REUSESZ"},
		"9.3.2": {"LOGTYPE", "LOGEXTSZ", "LOGPRIM", "LOGSEC", "LOGFSSZ", "LOGFSUSE", "LOGSTRDA", "LOGSTRTI", "LOGSTRL", "DISKLSN", "CHKPTCNT", "CHKPTOPS", "CHKPTSZ"},
	}
	releases := []string{"7.5", "8.0", "9.0.2", "9.1", "9.3.2", "9.4"}
	for i, release := range releases {
		fake := newFakeManager(release)
		for firstRelease, keywords := range keywordsByFirstRelease {
			for _, keyword := range keywords {
				got := run(t, fake, "DISPLAY QMSTATUS "+keyword)
				wantKnown := slices.Index(releases, firstRelease) <= i
				// A known keyword is shown and is not a syntax error; an unknown one is
				// the reverse.
				if wantKnown != (len(got.response.Objects) == 1 && got.attribute(0, keyword) != "not shown") || wantKnown == got.response.SyntaxError() {
					t.Errorf("release %s, keyword %s: want accepted = %t, got:\n%s", release, keyword, wantKnown, got.text)
				}
			}
		}
	}
}

// DISPLAY QMSTATUS LOG shows the log attributes that exist in the release.
func TestStatusLog(t *testing.T) {
	got := run(t, newFakeManager("9.1"), "DISPLAY QMSTATUS LOG")
	var shown []string
	for _, a := range got.response.Objects[0].Attributes {
		shown = append(shown, a.Name)
	}
	want := strings.Fields("QMNAME STATUS ARCHLOG ARCHSZ CURRLOG LOGINUSE LOGPATH LOGUTIL MEDIALOG MEDIASZ RECLOG RECSZ REUSESZ")
	if diff := cmp.Diff(want, shown); diff != "" {
		t.Error(diff)
	}
}

// Values that do not apply are blank, not omitted.
func TestStatusBlanks(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.status.CurrLog, fake.status.RecLog, fake.status.MediaLog = "", "", ""
	fake.status.Log.Kind, fake.status.Log.Management = extents.Circular, ""
	got := run(t, fake, "DISPLAY QMSTATUS ALL")
	for _, name := range []string{"CURRLOG", "RECLOG", "MEDIALOG", "ARCHLOG", "ARCHSZ", "MEDIASZ", "RECSZ"} {
		if value := got.attribute(0, name); value != "" || !strings.Contains(got.text, name+"( )") {
			t.Errorf("got %s(%s), want it shown blank", name, value)
		}
	}
	if got.attribute(0, "LOGTYPE") != "CIRCULAR" {
		t.Errorf("want LOGTYPE(CIRCULAR), got:\n%s", got.text)
	}
	// With archiving and a separate log file system, the related attributes have values.
	fake = newFakeManager("9.4")
	fake.status.Log.Management, fake.status.Log.Archived, fake.status.Log.ArchiveSize = extents.Archive, "S0000100.LOG", 64
	fake.status.Log.SystemSize, fake.status.Log.SystemUsed = 1000<<20, 250<<20
	got = run(t, fake, "DISPLAY QMSTATUS ARCHLOG ARCHSZ LOGFSSZ LOGFSUSE")
	if got.attribute(0, "ARCHLOG") != "S0000100.LOG" || got.attribute(0, "ARCHSZ") != "64" || got.attribute(0, "LOGFSSZ") != "1000" || got.attribute(0, "LOGFSUSE") != "25" {
		t.Errorf("want the archive and file system values, got:\n%s", got.text)
	}
}

// DISPLAY CONN shows the open unit of work that keeps the restart point from advancing.
func TestConnections(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.connections = []qmgr.Connection{{
		ID: "6147BA6800DD0740", Application: "pay (batch) run", User: "app", PID: 3079, TID: 15, Unit: 7, UnitState: "ACTIVE", URType: "QMGR",
		QMURID: "0.7", Since: testTime.Add(-time.Hour), UOWLog: "S0000112.LOG", UOWLogTime: testTime.Add(-time.Minute),
	}, {ID: "6147BA6800DD0741", Application: "xa", UnitState: "PREPARED", URType: "XA", QMURID: "0.8", XID: []byte{0xAB, 1}}}
	got := run(t, fake, "DISPLAY CONN(*) TYPE(CONN) UOWLOG UOWLOGDA UOWLOGTI UOWSTATE APPLTAG PID")
	// The queue manager's own connections (systemConnections) are always listed first.
	if len(got.response.Objects) != 2+len(systemConnections) || got.code != ExitOK {
		t.Fatalf("want the system connections and two others, got:\n%s", got.text)
	}
	payConnection := got.response.Objects[len(systemConnections)]
	for name, want := range map[string]string{
		"CONN": "6147BA6800DD0740", "EXTCONN": "414D5143514D31202020202020202020", "TYPE": "CONN", "UOWLOG": "S0000112.LOG", "UOWLOGDA": "2026-05-28",
		"UOWLOGTI": "01.59.03", "UOWSTATE": "ACTIVE", "APPLTAG": "pay (batch) run", "PID": "3079",
	} {
		if value, shown := payConnection.Get(name); !shown || value != want {
			t.Errorf("%s(%s), want %s", name, value, want)
		}
	}
	if _, shown := payConnection.Get("QMURID"); shown {
		t.Error("QMURID is shown but was not requested")
	}
	if system := got.response.Objects[0]; got.attribute(0, "UOWLOG") != "" || got.attribute(0, "UOWSTATE") != "NONE" {
		t.Errorf("system connection %+v has a unit of work", system)
	}
	if got := run(t, fake, "DISPLAY CONN(*) WHERE(UOWSTATE NE NONE)"); len(got.response.Objects) != 2 {
		t.Errorf("want only the two connections with a unit of work, got:\n%s", got.text)
	}
	if got := run(t, fake, "DISPLAY CONN(6147BA6800DD0741) ALL"); got.attribute(0, "EXTURID") != "XA_FORMATID[00000001] XA_GTRID[AB01] XA_BQUAL[]" || got.attribute(0, "URTYPE") != "XA" {
		t.Errorf("want the external transaction ID, got:\n%s", got.text)
	}
	if got := run(t, fake, "DISPLAY CONN(0000)"); got.messageIDs() != "AMQ8461I" || got.code != ExitSomeFailed {
		t.Errorf("want the connection not to be found, got:\n%s", got.text)
	}
}

// DISPLAY QSTATUS shows the status of queues. A generic name skips a damaged queue, and
// its exact name causes AMQ8149 (object damaged).
func TestQueueStatus(t *testing.T) {
	fake := newFakeManager("8.0")
	*fake.define(engine.Queue, "A1", nil) = engine.Object{Ref: engine.Ref{Kind: engine.Queue, Name: "A1"}, Depth: 12, Uncommitted: 1}
	fake.define(engine.Queue, "A2", nil)
	fake.define(engine.Queue, "A3", nil).Damaged = true
	got := run(t, fake, "DISPLAY QSTATUS(A*) TYPE(QUEUE) MEDIALOG UNCOM")
	if len(got.response.Objects) != 2 || got.attribute(0, "CURDEPTH") != "12" || got.attribute(0, "UNCOM") != "YES" || got.attribute(1, "UNCOM") != "NO" || got.attribute(0, "MEDIALOG") != "S0000104.LOG" {
		t.Errorf("want the status of A1 and A2 only, got:\n%s", got.text)
	}
	got = run(t, fake, "DIS QSTATUS(A2)")
	want := `AMQ8450: Display queue status details.
   QUEUE(A2)                               TYPE(QUEUE)
   CURDEPTH(0)                             IPPROCS(0)
   LGETDATE( )                             LGETTIME( )
   LPUTDATE( )                             LPUTTIME( )
   MEDIALOG(S0000104.LOG)                  MONQ(OFF)
   MSGAGE( )                               OPPROCS(0)
   QTIME( , )                              UNCOM(NO)`
	if diff := cmp.Diff(want, got.body()); diff != "" {
		t.Error(diff)
	}
	if got := run(t, fake, "DIS QS(A3)"); got.messageIDs() != "AMQ8149" || got.response.Messages[0].Lines[0] != "   [2016, A3]" {
		t.Errorf("got messages %q, want A3 to be reported as damaged", got.response.Messages)
	}
	if got := run(t, fake, "DIS QS(NONE)"); !got.response.NotFound() || got.code != ExitSomeFailed {
		t.Errorf("want the queue not to be found, got:\n%s", got.text)
	}
}

// DISPLAY detects a damaged object (AMQ8149) and still shows the others. In the line
// after that message, 2016 and 2015 are IBM's codes for a queue name and a queue manager
// name.
func TestDamaged(t *testing.T) {
	fake := newFakeManager("9.4")
	fake.define(engine.Queue, "X0", nil)
	fake.define(engine.Queue, "X1", nil)
	fake.hiddenDamage[engine.Ref{Kind: engine.Queue, Name: "X0"}] = true
	got := run(t, fake, "DISPLAY QUEUE(X*)")
	if len(got.response.Objects) != 1 || got.attribute(0, "QUEUE") != "X1" || got.code != ExitSomeFailed {
		t.Fatalf("want a failure that still shows X1, got:\n%s", got.text)
	}
	damaged, found := got.response.Message("AMQ8149")
	if !found || damaged.ID != "AMQ8149S" || damaged.Text != "IBM MQ object damaged." || damaged.Lines[0] != "   [2016, X0]" {
		t.Errorf("unexpected AMQ8149 message: %+v", damaged)
	}
	for _, command := range []string{"DISPLAY QL(X0)", "ALTER QLOCAL(X0) PUT(DISABLED)", "DEFINE QLOCAL(X0) REPLACE", "CLEAR QLOCAL(X0)", "DEFINE QLOCAL(X2) LIKE(X0)"} {
		if got := run(t, fake, command); got.messageIDs() != "AMQ8149S" || got.code != ExitSomeFailed {
			t.Errorf("%s: want the object to be reported as damaged, got:\n%s", command, got.text)
		}
	}
	if got := run(t, fake, "DELETE QLOCAL(X0)"); got.messageIDs() != "AMQ8007I" { // the only command that works on a damaged object
		t.Errorf("want the damaged queue to be deleted, got:\n%s", got.text)
	}
	fake.managerAttrs = nil // damages the queue manager object
	if got := run(t, fake, "DISPLAY QMGR"); got.messageIDs() != "AMQ8149S" || !strings.Contains(got.text, "[2015, QM1]") {
		t.Errorf("want the queue manager object to be reported as damaged, got:\n%s", got.text)
	}
}

// DISPLAY QMGR ALL prints the attributes in the same order as MQ 9.4.2.
func TestManagerAll(t *testing.T) {
	fake := newFakeManager("9.4.2.0")
	got := run(t, fake, "DISPLAY QMGR ALL")
	var shown []string
	for _, a := range got.response.Objects[0].Attributes {
		shown = append(shown, a.Name)
	}
	want := strings.Fields(`QMNAME ACCTCONO ACCTINT ACCTMQI ACCTQ ACTIVREC ACTVCONO ACTVTRC ADVCAP ALTDATE ALTTIME AMQPCAP AUTHOREV CCSID CERTLABL
		CERTVPOL CHAD CHADEV CHADEXIT CHLEV CHLAUTH CLWLDATA CLWLEXIT CLWLLEN CLWLMRUC CLWLUSEQ CMDEV CMDLEVEL COMMANDQ CONFIGEV CONNAUTH CRDATE
		CRTIME CUSTOM DEADQ DEFCLXQ DEFXMITQ DESCR DISTL IMGINTVL IMGLOGLN IMGRCOVO IMGRCOVQ IMGSCHED INHIBTEV INITKEY IPADDRV LOCALEV LOGGEREV
		MARKINT MAXHANDS MAXMSGL MAXPROPL MAXPRTY MAXUMSGS MONACLS MONCHL MONQ PARENT PERFMEV PLATFORM PSMODE PSCLUS PSNPMSG PSNPRES PSRTYCNT
		PSSYNCPT QMID REMOTEEV REPOS REPOSNL REVDNS ROUTEREC SCHINIT SCMDSERV SPLCAP SSLCRLNL SSLCRYP SSLEV SSLFIPS KEYRPWD SSLKEYR SSLRKEYC
		STATACLS STATCHL STATINT STATMQI STATQ STRSTPEV SUITEB SYNCPT TREELIFE TRIGINT VERSION XRCAP`)
	if diff := cmp.Diff(want, shown); diff != "" {
		t.Error(diff)
	}
	for name, value := range map[string]string{
		"QMNAME": "QM1", "CMDLEVEL": "942", "VERSION": "09040200", "PLATFORM": "UNIX", "QMID": "QM1_2026-05-01_08.00.00", "IMGSCHED": "MANUAL", "IMGINTVL": "60",
		"IMGLOGLN": "OFF", "IMGRCOVO": "YES", "IMGRCOVQ": "YES", "CERTLABL": "ibmwebspheremqqm1", "SSLKEYR": "/var/mqm/qmgrs/QM1/ssl/key", "DEADQ": "",
		"CRDATE": "2026-05-01", "ALTDATE": "2026-05-01",
	} {
		if got.attribute(0, name) != value {
			t.Errorf("%s(%s), want %s", name, got.attribute(0, name), value)
		}
	}
	if got := run(t, newFakeManager("8.0"), "DISPLAY QMGR IMGSCHED"); !got.response.SyntaxError() {
		t.Errorf("want IMGSCHED to be a syntax error in 8.0, got:\n%s", got.text)
	}
}

// DISPLAY selects objects by generic name, TYPE and WHERE. The WHERE operators LK, NL and
// CT mean like, not like and contains.
func TestObjects(t *testing.T) {
	fake := newFakeManager("9.4")
	*fake.define(engine.Queue, "A.1", nil) = engine.Object{Ref: engine.Ref{Kind: engine.Queue, Name: "A.1"}, Depth: 12, Attributes: map[string]string{"DESCR": "orders (of the day)"}}
	fake.define(engine.Queue, "A.2", map[string]string{"TRIGGER": "TRIGGER"})
	fake.define(objects.AliasQueue, "A.3", map[string]string{"TARGET": "A.1"})
	fake.define(objects.RemoteQueue, "A.4", map[string]string{"RNAME": "X", "RQMNAME": "QM2"})
	fake.define(objects.ModelQueue, "A.5", nil)
	fake.define(objects.Namelist, "NL", map[string]string{"NAMES": "A.1,B"})
	fake.define(objects.Channel, "C.1", map[string]string{"CHLTYPE": "SDR", "CONNAME": "10.0.0.42(1414)"})
	fake.define(objects.ClientChannel, "C.2", map[string]string{"QMNAME": "QM1"})
	for _, test := range []struct {
		command string
		names   string // objects expected in the reply
	}{
		{"DISPLAY QUEUE(A*)", "A.1 A.2 A.3 A.4 A.5"}, {"DIS Q(A.*) TYPE(QALIAS)", "A.3"}, {"DIS QL(A*)", "A.1 A.2"}, {"DIS QR(*)", "A.4 SYSTEM.DEFAULT.REMOTE.QUEUE"},
		{"DIS QM(A*)", "A.5"}, {"DIS QL(A*) WHERE(CURDEPTH GT 9)", "A.1"}, {"DIS QL(A*) WHERE(CURDEPTH LE 9)", "A.2"}, {"DIS Q(A*) WHERE(PUT EQ ENABLED)", "A.1 A.2 A.3 A.4 A.5"},
		{"DIS Q(A*) WHERE(TARGET LK 'A*')", "A.3"}, {"DIS QL(A*) WHERE(DESCR LK 'orders*')", "A.1"}, {"DIS QL(A*) WHERE(DESCR NL 'orders*')", "A.2"},
		{"DIS QL(A*) WHERE(TRIGGER EQ TRIGGER)", "A.2"}, {"DIS NAMELIST(*) WHERE(NAMES CT B)", "NL"}, {"DIS CHANNEL(C*)", "C.1 C.2"},
		{"DIS CHL(C*) CHLTYPE(SDR)", "C.1"}, {"DIS CHANNEL(C*) TYPE(CLNTCONN)", "C.2"}, {"DIS AUTHINFO(*) AUTHTYPE(OCSP)", "SYSTEM.DEFAULT.AUTHINFO.OCSP"},
		{"DIS PROCESS(*)", "SYSTEM.DEFAULT.PROCESS"}, {"DIS LISTENER(*)", "SYSTEM.DEFAULT.LISTENER.TCP"}, {"DIS SERVICE(SYSTEM.B*)", "SYSTEM.BROKER"},
		{"DIS SUB(*)", "SYSTEM.DEFAULT.SUB"}, {"DIS TOPIC(SYSTEM.BASE*)", "SYSTEM.BASE.TOPIC"}, {"DIS COMMINFO(*)", "SYSTEM.DEFAULT.COMMINFO.MULTICAST"},
		{"DIS QL(B*)", ""}, {"DIS QLOCAL(A.3)", ""}, {"DIS QL('a.1')", ""},
	} {
		got := run(t, fake, test.command)
		var names []string
		for _, o := range got.response.Objects {
			names = append(names, o.Attributes[0].Value)
		}
		// If no object matches, and only then, the response is "not found" and the exit
		// code is not ExitOK.
		if strings.Join(names, " ") != test.names || (test.names == "") != got.response.NotFound() || (got.code == ExitOK) == (test.names == "") {
			t.Errorf("%s: got objects %v, want %q; output:\n%s", test.command, names, test.names, got.text)
		}
	}
	if got := run(t, fake, "DIS CHANNEL(C.1) ALL"); got.attribute(0, "CONNAME") != "10.0.0.42(1414)" || got.attribute(0, "CHLTYPE") != "SDR" || got.attribute(0, "SHARECNV") != "not shown" {
		t.Errorf("want only the attributes of a sender channel, got:\n%s", got.text)
	}
	if got := run(t, fake, "DIS NAMELIST(NL)"); !slices.Equal(got.response.Objects[0].List("NAMES"), []string{"A.1", "B"}) || got.attribute(0, "NAMCOUNT") != "2" {
		t.Errorf("want the two names of the list, got:\n%s", got.text)
	}
	if got := run(t, fake, "DIS QL(A.2)"); !strings.Contains(got.text, " TRIGGER") || strings.Contains(got.text, "NOTRIGGER") || !strings.Contains(got.text, "HARDENBO") {
		t.Errorf("want the keywords TRIGGER and HARDENBO, got:\n%s", got.text)
	}
	if got := run(t, fake, "DIS QL(SYSTEM.DEAD*) CRDATE ALTTIME"); got.attribute(0, "CRDATE") != "2026-05-01" || got.attribute(0, "ALTTIME") != "08.00.00" {
		t.Errorf("want the creation time of the queue manager, got:\n%s", got.text)
	}
}
