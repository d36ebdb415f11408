package multi_test

import (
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

// These are the queries whose responses the tests modify, written as transcript headers
// (docs/reference/transcript.md).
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

// fakeHost is the transcript of a host that runs queue manager QM1. Tests start from
// defaultLog and modify single blocks.
type fakeHost struct {
	clock  string // RFC 3339 time of the responses; empty if unknown
	blocks []block
}

// block is a pair of a query, written as a transcript header, and the body of its
// response.
type block = [2]string

func (h fakeHost) text() string {
	var b strings.Builder
	if h.clock != "" {
		fmt.Fprintf(&b, ">>> CLOCK %s\n", h.clock)
	}
	b.WriteString(">>> QMGR QM1 multiplatforms\n")
	for _, blk := range h.blocks {
		fmt.Fprintf(&b, ">>> %s\n%s\n", blk[0], strings.TrimSuffix(blk[1], "\n"))
	}
	return b.String()
}

// without returns a copy without the responses to the given queries.
func (h fakeHost) without(headers ...string) fakeHost {
	h.blocks = slices.DeleteFunc(slices.Clone(h.blocks), func(b block) bool {
		return slices.Contains(headers, strings.TrimPrefix(b[0], "ERROR "))
	})
	return h
}

// with returns a copy in which a query gets the given responses: the first body the first
// time it is sent, and so on.
func (h fakeHost) with(header string, bodies ...string) fakeHost {
	h = h.without(header)
	for _, body := range bodies {
		h.blocks = append(h.blocks, block{header, body})
	}
	return h
}

// failing returns a copy in which a query fails.
func (h fakeHost) failing(header, body string) fakeHost {
	h = h.without(header)
	h.blocks = append(h.blocks, block{"ERROR " + header, body})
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

// editSecondStatus is like edit for DISPLAY QMSTATUS, which is sent twice during one
// observation. It changes only the second response.
func (h fakeHost) editSecondStatus(t *testing.T, old, replacement string) fakeHost {
	t.Helper()
	first := h.body(t, qmstatus)
	return h.with(qmstatus, first, h.edit(t, qmstatus, old, replacement).body(t, qmstatus))
}

// statusText is a response to DISPLAY QMSTATUS, with placeholders for the current extent
// (CURRLOG), the oldest extent that media recovery needs (MEDIALOG) and the oldest that a
// restart needs (RECLOG).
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

// iniText is the queue manager's configuration file, qm.ini.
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

// mqsText is the host's list of queue managers, mqs.ini.
const mqsText = `AllQueueManagers:
   DefaultPrefix=/var/mqm
QueueManager:
   Name=QM1
   Prefix=/var/mqm
   Directory=QM1
   InstallationName=Installation1
`

// fileLine returns one line of a directory listing (a LOGDIR response) for a file with
// the normal extent size, 16785408 bytes.
func fileLine(name string) string {
	return name + " 16785408 2026-05-27T20:00:00.123456789Z mqm:mqm -rw-rw----\n"
}

// extentLines returns the LOGDIR lines for the extents numbered from through to. After
// 9999999, the numbers start again at 0.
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
// current, restart and media are the extents that it reports as CURRLOG, RECLOG and
// MEDIALOG.
func linearLog(listing string, current, restart, media string) fakeHost {
	return fakeHost{"2026-05-28T02:00:00+02:00", []block{
		{qmstatus, fmt.Sprintf(statusText, current, media, restart)},
		{qmid, "AMQ8408I: Display Queue Manager details.\n   QMNAME(QM1)   QMID(QM1_2024-01-01_12.00.00)\n"},
		{dspmq, "QMNAME(QM1)                                               STATUS(Running)\n    INSTANCE(host1) MODE(Active)\n"},
		{mqsini, mqsText},
		{qmini, iniText},
		{activeDir, listing},
		{parentDir, "active 4096 2026-05-27T20:00:00Z mqm:mqm drwxrws---\namqhlctl.lfh 4096 2026-05-27T20:00:00Z mqm:mqm -rw-rw----\n"},
	}}
}

// defaultLog returns a host with extents 100 to 132. The media recovery point (MEDIALOG)
// is in 104, the restart point (RECLOG) is in 112, and the current extent (CURRLOG) is
// 130.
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
	// indexes of the range being collected; first is -1 if there is none
	first, last := -1, -1
	flush := func() {
		segments := manager.Inventory.Segments
		if first >= 0 {
			text := strings.TrimSuffix(segments[first].ID.Name, ".LOG")
			if last > first {
				text += "-" + strings.TrimSuffix(segments[last].ID.Name, ".LOG")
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
	// extents eligible for deletion, as ranges such as "S0000100-S0000103"; empty if none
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

const manifestColumns = "STORE,QUEUE_MANAGER,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,BYTES,SHA256,VERIFIED,INCARNATION\n"

// defaultIncarnation is the incarnation of defaultLog: the text that identifies the log
// in the manifests of archived copies.
const defaultIncarnation = "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1; begun=2024-01-01 12.00.00 0:0:0:4820"

// manifestOf returns the manifest row of a verified copy of an extent of defaultLog.
func manifestOf(number int) string { return manifestWith(number, 16785408, "YES", defaultIncarnation) }

// manifestWith returns a manifest row, which describes an archived copy of an extent.
// verified is "YES", or "NO" for a damaged copy.
func manifestWith(number, bytes int, verified, incarnation string) string {
	return fmt.Sprintf("vault,QM1,,%s,,,%d,%d,%d,6f1e,%s,%s\n", mq.ExtentName(number), number, number, bytes, verified, incarnation)
}
