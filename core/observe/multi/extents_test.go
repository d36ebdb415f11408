package multi_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
)

// Transcript headers of the queries whose responses the tests modify.
const (
	qmstatus     = "MQSC QM1: DISPLAY QMSTATUS ALL"
	qmid         = "MQSC QM1: DISPLAY QMGR QMID"
	dspmq        = "CTL QM1: dspmq -m QM1 -o status -x"
	dspmqinf     = "CTL QM1: dspmqinf QM1"
	mqsini       = "FILE QM1: /var/mqm/mqs.ini"
	qmini        = "FILE QM1: /var/mqm/qmgrs/QM1/qm.ini"
	activeDir    = "LOGDIR QM1: /var/mqm/log/QM1/active"
	parentDir    = "LOGDIR QM1: /var/mqm/log/QM1"
	errorLog     = "FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR01.LOG"
	manifests    = "STORE QM1: manifests"
	holds        = "HOLD QM1: holds"
	notes        = "NOTE QM1: notes"
	historyQuery = "HISTORY QM1: segments"
)

// fakeHost is the transcript of a host, which tests modify block by block.
type fakeHost struct {
	clock  string
	blocks [][2]string // header, body
}

func (h fakeHost) text() string {
	var b strings.Builder
	if h.clock != "" {
		fmt.Fprintf(&b, ">>> CLOCK %s\n", h.clock)
	}
	b.WriteString(">>> QMGR QM1 multiplatforms\n")
	for _, block := range h.blocks {
		fmt.Fprintf(&b, ">>> %s\n%s\n", block[0], strings.TrimSuffix(block[1], "\n"))
	}
	return b.String()
}

// without returns a copy without the responses to the given queries.
func (h fakeHost) without(headers ...string) fakeHost {
	h.blocks = slices.DeleteFunc(slices.Clone(h.blocks), func(b [2]string) bool {
		return slices.Contains(headers, strings.TrimPrefix(b[0], "ERROR "))
	})
	return h
}

// with returns a copy in which a query gets the given responses in order.
func (h fakeHost) with(header string, bodies ...string) fakeHost {
	h = h.without(header)
	for _, body := range bodies {
		h.blocks = append(h.blocks, [2]string{header, body})
	}
	return h
}

// failing returns a copy in which a query fails.
func (h fakeHost) failing(header, body string) fakeHost {
	h = h.without(header)
	h.blocks = append(h.blocks, [2]string{"ERROR " + header, body})
	return h
}

func (h fakeHost) body(t *testing.T, header string) string {
	t.Helper()
	for _, b := range h.blocks {
		if b[0] == header {
			return b[1]
		}
	}
	t.Fatalf("there is no block %s", header)
	return ""
}

// edit returns a copy with old replaced in one response, which must contain it.
func (h fakeHost) edit(t *testing.T, header, old, replacement string) fakeHost {
	t.Helper()
	body := h.body(t, header)
	if !strings.Contains(body, old) {
		t.Fatalf("%q not found in %s", old, header)
	}
	return h.with(header, strings.ReplaceAll(body, old, replacement))
}

// editSecondStatus returns a copy with old replaced in the second DISPLAY QMSTATUS
// response only.
func (h fakeHost) editSecondStatus(t *testing.T, old, replacement string) fakeHost {
	t.Helper()
	first := h.body(t, qmstatus)
	return h.with(qmstatus, first, h.edit(t, qmstatus, old, replacement).body(t, qmstatus))
}

const statusText = `AMQ8705I: Display Queue Manager Status Details.
   QMNAME(QM1)                             STATUS(RUNNING)
   ARCHLOG( )                              CURRLOG(%s)
   LOGPATH(/var/mqm/log/QM1/active/)       LOGTYPE(LINEAR)
   LOGPRIM(3)                              LOGSEC(2)
   LOGINUSE(31)                            LOGUTIL(40)
   LOGSTRDA(2024-01-01)                    LOGSTRTI(12.00.00)
   LOGSTRL(0:0:0:4820)                     STANDBY(NOPERMIT)
   MEDIALOG(%s)                  RECLOG(%s)
   STARTDA(2026-05-20)                     STARTTI(08.00.00)
`

const iniText = `#* Module Name: qm.ini
Log:
   LogPrimaryFiles=3
   LogSecondaryFiles=2
   LogFilePages=4096
   LogType=LINEAR
   LogBufferPages=0
   LogPath=/var/mqm/log/QM1/
   LogWriteIntegrity=TripleWrite
Service:
   Name=AuthorizationService
`

const mqsText = `AllQueueManagers:
   DefaultPrefix=/var/mqm
QueueManager:
   Name=QM1
   Prefix=/var/mqm
   Directory=QM1
   InstallationName=Installation1
`

// fileLine returns one line of a LOGDIR response.
func fileLine(name string) string {
	return name + " 16785408 2026-05-27T20:00:00.123456789Z mqm:mqm -rw-rw----\n"
}

// extentLines returns the LOGDIR lines for a range of extents, which may wrap.
func extentLines(from, to int) string {
	var b strings.Builder
	for n := from; ; n++ {
		b.WriteString(fileLine(mq.ExtentName(n)))
		if mq.ExtentName(n) == mq.ExtentName(to) {
			return b.String()
		}
	}
}

// linearLog returns the complete responses for a running queue manager with a linear log.
func linearLog(listing string, current, restart, media string) fakeHost {
	return fakeHost{"2026-05-28T02:00:00+02:00", [][2]string{
		{qmstatus, fmt.Sprintf(statusText, current, media, restart)},
		{qmid, "AMQ8408I: Display Queue Manager details.\n   QMNAME(QM1)   QMID(QM1_2024-01-01_12.00.00)\n"},
		{dspmq, "QMNAME(QM1)                                               STATUS(Running)\n    INSTANCE(host1) MODE(Active)\n"},
		{mqsini, mqsText},
		{qmini, iniText},
		{activeDir, listing},
		{parentDir, "active 4096 2026-05-27T20:00:00Z mqm:mqm drwxrws---\namqhlctl.lfh 4096 2026-05-27T20:00:00Z mqm:mqm -rw-rw----\n"},
	}}
}

// defaultLog has extents 100 to 132, with MEDIALOG 104, RECLOG 112 and CURRLOG 130.
func defaultLog() fakeHost {
	return linearLog(extentLines(100, 132), "S0000130.LOG", "S0000112.LOG", "S0000104.LOG")
}

func (h fakeHost) player(tb testing.TB) mq.Querier {
	tb.Helper()
	parsed, err := transcript.Parse("test.mqt", strings.NewReader(h.text()), nil)
	if err != nil {
		tb.Fatalf("%v in\n%s", err, h.text())
	}
	return parsed.Player()
}

func (h fakeHost) read(tb testing.TB) multi.ExtentFacts {
	tb.Helper()
	facts, err := multi.ReadExtents(tb.Context(), h.player(tb), mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
	if err != nil {
		tb.Fatal(err)
	}
	return facts
}

// extentsWithVerdict returns the extents that get one of the verdicts, as ranges such as
// "S0000100-S0000103".
func extentsWithVerdict(facts multi.ExtentFacts, rule recovery.RetentionRule, kinds ...recovery.VerdictKind) string {
	manager := recovery.Decide([]recovery.Inventory{facts.Inventory}, rule).Managers[0]
	var list []string
	first, last := -1, -1
	flush := func() {
		segments := manager.Inventory.Segments
		if first >= 0 {
			text := segments[first].ID.Name[:8]
			if last > first {
				text += "-" + segments[last].ID.Name[:8]
			}
			list = append(list, text)
		}
		first = -1
	}
	for i, v := range manager.Verdicts {
		if !slices.Contains(kinds, v.Kind) {
			flush()
			continue
		}
		if first < 0 {
			first = i
		}
		last = i
	}
	flush()
	return strings.Join(list, " ")
}

var conservative = recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}

func deletedExtents(facts multi.ExtentFacts) string {
	return extentsWithVerdict(facts, conservative, recovery.Delete, recovery.ArchiveDelete)
}

// findingCodes returns the codes of the inventory's findings in order.
func findingCodes(facts multi.ExtentFacts) string {
	var codes []string
	for _, f := range facts.Inventory.Findings {
		codes = append(codes, string(f.Code))
	}
	return strings.Join(codes, " ")
}

// extentCase is a host and the expected result under the conservative strategy.
type extentCase struct {
	name string
	log  fakeHost
	// ranges of extents, such as "S0000100-S0000103"; empty if none
	deleted  string
	findings string // space-separated finding codes
}

// defaultDeleted lists the extents of defaultLog that are eligible for deletion: those
// before MEDIALOG.
const defaultDeleted = "S0000100-S0000103"

func runExtentCases(t *testing.T, cases []extentCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			facts := c.log.read(t)
			if got := deletedExtents(facts); got != c.deleted {
				t.Errorf("deleted %q, want %q", got, c.deleted)
			}
			if got := findingCodes(facts); got != c.findings {
				t.Errorf("findings %q, want %q", got, c.findings)
			}
			if worst, _ := finding.MaxSeverity(facts.Inventory.Findings); worst == finding.Critical && c.deleted != "" {
				t.Error("extents are deleted despite a critical finding")
			}
			if t.Failed() {
				t.Log(facts.Inventory.Findings)
			}
		})
	}
}

func TestReadExtents(t *testing.T) {
	runExtentCases(t, []extentCase{
		{"media recovery point at extent 0", linearLog(extentLines(0, 65), "S0000057.LOG", "S0000056.LOG", "S0000000.LOG"), "", ""},
		{"MEDIALOG missing", defaultLog().edit(t, qmstatus, "MEDIALOG(S0000104.LOG)", ""), "", "recovery-point-missing"},
		{"extent numbers wrap", linearLog(extentLines(9999995, 3), "S0000003.LOG", "S0000001.LOG", "S9999998.LOG"), "S9999995-S9999997", ""},
		{"restart older than media", linearLog(extentLines(100, 130), "S0000130.LOG", "S0000112.LOG", "S0000120.LOG"), "S0000100-S0000111", ""},
		{"modification times ignored", linearLog(strings.Replace(extentLines(100, 130), "S0000130.LOG 16785408 2026", "S0000130.LOG 16785408 2020", 1), "S0000130.LOG", "S0000112.LOG", "S0000104.LOG"), defaultDeleted, ""},
		{"log type not reported", defaultLog().edit(t, qmini, "   LogType=LINEAR\n", "").edit(t, qmstatus, "LOGTYPE(LINEAR)", ""), "", "log-kind-unknown"},
		{"replicated, with spaces in qm.ini", defaultLog().edit(t, qmini, "LogType=LINEAR", "LogType          = REPLICATED\r\n   LogManagement    = Automatic").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(REPLICATED)"), "", ""},
	})
}

// Besides log extents (Snnnnnnn.LOG), the log directory can contain extents kept for
// reuse (Rnnnnnnn.LOG), control files and foreign files. None of these may be mistaken
// for a log extent.
func TestNonExtentFiles(t *testing.T) {
	listing := extentLines(0, 9) + fileLine("amqhlctl.lfh") + fileLine("nativeha.ini")
	s := linearLog(listing, "S0000009.LOG", "S0000008.LOG", "S0000004.LOG")
	replicated := s.with(activeDir, listing+fileLine("R0000009.LOG")).edit(t, qmini, "LogType=LINEAR", "LogType=REPLICATED").edit(t, qmstatus, "LOGTYPE(LINEAR)", "LOGTYPE(REPLICATED)")
	for _, c := range []struct {
		log      fakeHost
		reuse    int
		deleted  string
		findings string
	}{
		{s, 0, "S0000000-S0000003", ""},
		{s.with(activeDir, listing+fileLine("R0000009.LOG")), 1, "S0000000-S0000003", "not-checked"},
		{replicated, 1, "", ""},
	} {
		facts := c.log.read(t)
		if len(facts.Extents) != 10 || len(facts.Reuse) != c.reuse || len(facts.Foreign) != 0 || deletedExtents(facts) != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%d S files, %d R files, %d foreign, deleted %s, findings %v", len(facts.Extents), len(facts.Reuse), len(facts.Foreign), deletedExtents(facts), facts.Inventory.Findings)
		}
	}
	foreignNames := []string{"s0000001.log", "S000001.LOG", "S00000001.LOG", "S0000001.LOG.gz", "xS0000001.LOG", "S000000A.LOG", "core", "R00000.LOG", "\"a b\""}
	for _, name := range foreignNames {
		facts := s.with(activeDir, listing+fileLine(name)).read(t)
		if len(facts.Foreign) != 1 || deletedExtents(facts) != "S0000000-S0000003" || findingCodes(facts) != "foreign-files" {
			t.Errorf("%s: foreign %v, deleted %s, findings %v", name, facts.Foreign, deletedExtents(facts), facts.Inventory.Findings)
		}
	}
}

func TestLogAttributes(t *testing.T) {
	log := defaultLog().with("SPACE QM1: /var/mqm/log/QM1/active", "size 1000\nfree 10\n").
		edit(t, qmini, "Service:", "QMErrorLog:\n   ExcludeMessage=7468,7234\nService:").read(t).Log
	want := multi.Log{
		Directory: "/var/mqm/log/QM1/active", Owner: "mqm:mqm", Mode: "drwxrws---", Type: multi.Linear, Management: multi.Manual, Host: multi.HostRunning,
		Current: "S0000130.LOG", Restart: "S0000112.LOG", Media: "S0000104.LOG",
		Primary: 3, Secondary: 2, InUse: 31, Utilised: 40, Size: 1000, Free: 10, Suppressed: []string{"AMQ7468"},
	}
	if fmt.Sprint(log) != fmt.Sprint(want) {
		t.Errorf("%+v\nwant %+v", log, want)
	}
	incarnation := defaultLog().read(t).Inventory.Incarnation
	if incarnation != "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1; begun=2024-01-01 12.00.00 0:0:0:4820" {
		t.Errorf("incarnation = %q", incarnation)
	}
	log = defaultLog().edit(t, qmstatus, "STANDBY(NOPERMIT)", "LOGFSSZ(1000) LOGFSUSE(75)").read(t).Log
	if log.Size != 1000<<20 || log.Free != 1000<<20/4 {
		t.Errorf("size %d, free %d", log.Size, log.Free)
	}
}

func TestExtentsOnWindows(t *testing.T) {
	s := defaultLog().without(activeDir, parentDir, qmini, mqsini).
		edit(t, qmstatus, "LOGPATH(/var/mqm/log/QM1/active/)", `LOGPATH(C:\ProgramData\IBM\MQ\log\QM1\active\)`).
		with(dspmqinf, "QueueManager:\n   Name=QM1\n   DataPath=C:\\ProgramData\\IBM\\MQ\\qmgrs\\QM1\n").
		with(`FILE QM1: C:\ProgramData\IBM\MQ\qmgrs\QM1\qm.ini`, "Log:\n   LogType=LINEAR\n   LogPath=c:\\programdata\\ibm\\mq\\log\\QM1\\\n").
		with(`LOGDIR QM1: C:\ProgramData\IBM\MQ\log\QM1\active`, strings.ToLower(strings.ReplaceAll(extentLines(100, 130), " 2026-05-27T20:00:00.123456789Z mqm:mqm -rw-rw----", ""))).
		with(`LOGDIR QM1: C:\ProgramData\IBM\MQ\log\QM1`, "AMQHLCTL.LFH 4096\n")
	facts := s.read(t)
	if deletedExtents(facts) != defaultDeleted || len(facts.Foreign) > 0 || facts.Extents[0].Name != "S0000100.LOG" {
		t.Errorf("deleted %s, foreign %v, findings %v", deletedExtents(facts), facts.Foreign, facts.Inventory.Findings)
	}
}

func TestReadPathSpace(t *testing.T) {
	target := mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	space, err := multi.ReadPathSpace(t.Context(), defaultLog().with("SPACE QM1: /log", "size 100\nfree 7\n").player(t), target, "/log")
	if err != nil || space.Size != 100 || space.Free != 7 {
		t.Errorf("ReadPathSpace = %+v, %v", space, err)
	}
	if _, err := multi.ReadPathSpace(t.Context(), defaultLog().player(t), target, "/log"); !errors.As(err, new(*mq.NoResponseError)) {
		t.Errorf("got %v, want a no-response error", err)
	}
	if _, err := multi.ReadPathSpace(t.Context(), defaultLog().with("SPACE QM1: /log", "full\n").player(t), target, "/log"); err == nil {
		t.Error("an invalid response was accepted")
	}
}
