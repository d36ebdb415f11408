package zos_test

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
)

// readGroup reads the only target of a transcript, a text file of recorded responses in
// which each block starts with a ">>>" line.
func readGroup(tb testing.TB, text []byte, wanted zos.DataKinds) zos.Group {
	tb.Helper()
	parsed, err := transcript.Parse("group.mqt", bytes.NewReader(text), nil)
	if err != nil {
		tb.Fatal(err)
	}
	targets := parsed.Targets()
	if len(targets) != 1 {
		tb.Fatalf("targets = %v, want exactly one", targets)
	}
	g, err := zos.Read(tb.Context(), parsed.Player(), targets[0], wanted)
	if err != nil {
		tb.Fatal(err)
	}
	return g
}

// compareOptions compare observed data, ignoring line numbers.
var compareOptions = []cmp.Option{
	cmp.Comparer(func(a, b bsds.RBA) bool { return a == b }),
	cmp.Comparer(func(a, b bsds.LRSN) bool { return a == b }),
	cmp.Comparer(func(a, b mq.Timestamp) bool { return a.Equal(b.Time) }),
	cmpopts.IgnoreFields(bsds.Log{}, "Line"), cmpopts.IgnoreFields(bsds.Report{}, "NameLine"),
	cmpopts.IgnoreFields(idcams.NonVSAM{}, "Line"),
	cmpopts.IgnoreFields(idcams.Cluster{}, "Line"),
	cmpopts.IgnoreFields(zos.BackupRow{}, "Line"),
	cmpopts.IgnoreFields(zos.Event{}, "Line"),
	cmpopts.EquateEmpty(),
}

// A group written as a transcript must read back unchanged in every layout, that is, in
// every form of output that package zostest can write.
func TestRoundTrip(t *testing.T) {
	for _, layout := range zostest.Layouts() {
		t.Run(string(layout), func(t *testing.T) {
			want := zostest.Group(zostest.Size{Members: 3, Structures: 3, Days: 1, Archives: 4})
			zostest.NotePageSets(&want, 2)
			want.Members[1].Log.Suspended = zos.Yes
			want.Holds = []agentstate.Hold{{On: "QMA1", ID: "7", Segment: "MQ.QMA1.ARC1.A0000002", Reason: "case 4711", Until: want.Observed.Add(time.Hour)}, {On: "QMBK", ID: "8", Reason: "audit"}}
			got := readGroup(t, zostest.Transcript(want, layout), zos.Everything&^zos.Allocations)
			if layout == zostest.ByMember {
				for i := range want.Members {
					want.Members[i].CommandServer = zos.FlagUnknown // this layout does not use CMDSCOPE
				}
			}
			if diff := cmp.Diff(want, got, compareOptions...); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// groupTranscript returns a transcript of group QSG1, with members QMA1, QMA2 and QMBK,
// followed by the given blocks.
func groupTranscript(blocks string) []byte {
	return []byte(">>> CLOCK 2026-05-28T02:00:00+02:00\n>>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n>>> MEMBER QMA2 QSG1 active\n" +
		">>> MEMBER QMBK QSG1 active\n" + blocks)
}

func rba(t *testing.T, text string) bsds.RBA {
	t.Helper()
	a, err := bsds.ParseRBA(text)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// A DISPLAY CFSTATUS TYPE(BACKUP) response published by IBM must parse in every layout:
// with one or many attributes per line, with log positions (RBAs) of 12 or 16 digits, and
// with the columns that the console or the system log adds. The number 284 ties the lines
// of one multi-line message together.
func TestBackupStatusLayouts(t *testing.T) {
	attributes := []string{
		"CFSTATUS(APLC4)", "TYPE(BACKUP)", "STATUS(ACTIVE)", "QMNAME(M60A)", "BKUPTIME(15.56.15)", "BKUPDATE(2005-06-01)", "BKUPSIZE(3)",
		"BKUPSRBA(000000529193)", "BKUPERBA(00000089C1E1)", "LOGS( M60A )", "FAILTIME( )", "FAILDATE( )",
	}
	head := "CSQM201I M60A CSQMDRTC DIS CFSTATUS DETAILS"
	tail := "END CFSTATUS DETAILS\nCSQ9022I M60A CSQMDRTC ' DIS CFSTATUS' NORMAL COMPLETION\n"
	lines := strings.Join(attributes, "\n") + "\n"
	continuation := strings.Builder{}
	for line := range strings.SplitSeq(strings.TrimSuffix(lines+"END CFSTATUS DETAILS", "\n"), "\n") {
		continuation.WriteString("D                                         284 00000090  " + line + "\n")
	}
	syslogPrefix := "N 4000000 SYSA     2005152 16:00:01.10 STC00123 00000090  "
	tests := map[string]string{
		"console":                        "CSQM293I M60A CSQMDRTC 1 CFSTATUS FOUND MATCHING REQUEST CRITERIA\n" + head + " 284\n" + lines + tail,
		"command server":                 "CSQN205I   COUNT=      16, RETURN=00000000, REASON=00000000\n" + head + "\n" + lines + tail,
		"attributes on one line":         strings.Join(attributes, " ") + "\n",
		"attributes on the heading line": head + " " + strings.Join(attributes, " ") + "\n" + tail,
		"two columns":                    head + "\n" + strings.ReplaceAll(lines, ")\nB", ")   B") + tail,
		"system log":                     syslogPrefix + head + " 284\n" + continuation.String() + syslogPrefix + "CSQ9022I M60A CSQMDRTC ' DIS CFSTATUS' NORMAL COMPLETION\n",
		"highlighted":                    "*" + head + "\n" + lines + tail,
		"a value wrapped":                head + "\n" + strings.Replace(lines, "BKUPSRBA(0000", "BKUPSRBA(\n  0000", 1) + tail,
		"16-digit RBAs":                  head + "\n" + strings.NewReplacer("(00000052", "(000000000052", "(00000089", "(000000000089").Replace(lines) + tail,
		"mixed with another TYPE":        head + "\nCFSTATUS(APLC4)\nTYPE(SUMMARY)\nSTATUS(FAILED)\nEND CFSTATUS DETAILS\n" + head + "\n" + lines + tail,
		"carriage return":                strings.ReplaceAll(head+"\n"+lines+tail, "\n", "\r\n"),
	}
	for name, body := range tests {
		t.Run(name, func(t *testing.T) {
			g := readGroup(t, []byte(">>> QSG QSG6 zos\n>>> MEMBER M60A QSG6 active\n>>> MQSC M60A: DISPLAY CFSTATUS(*) TYPE(BACKUP)\n"+body), zos.Backups)
			s, ok := g.Structure("APLC4")
			if !ok {
				t.Fatalf("no structure; %v", g.Findings)
			}
			endedAt, err := mq.ParseTimestamp("2005-06-01 15.56.15")
			if err != nil {
				t.Fatal(err)
			}
			startRBA, endRBA := rba(t, "000000529193"), rba(t, "00000089C1E1")
			if name == "16-digit RBAs" {
				startRBA, endRBA = startRBA.Wide(), endRBA.Wide()
			}
			want := zos.Backup{Known: true, Status: zos.Active, QueueManager: "M60A", EndedAt: endedAt, SizeMB: zos.KnownNumber(3), Start: startRBA, End: endRBA, Logs: []string{"M60A"}}
			if diff := cmp.Diff(want, s.Backup, compareOptions...); diff != "" {
				t.Error(diff)
			}
			if s.Status != "" {
				t.Errorf("status %s, but TYPE(SUMMARY) was not queried", s.Status)
			}
			if size := s.Backup.End.Value() - s.Backup.Start.Value(); size != 0x37304E || size>>20 != 3 {
				t.Errorf("backup size = %X bytes, want 37304E (3 MB)", size)
			}
		})
	}
}

// A structure is recoverable if it has RECOVER(YES) and CFLEVEL 3 or higher. Without a
// CFLEVEL the result is unknown.
func TestRecoverable(t *testing.T) {
	g := readGroup(t, groupTranscript(`>>> MQSC QSG1: DISPLAY CFSTRUCT
CSQM201I !QMA1 CSQMDRTC DIS CFSTRUCT DETAILS
CFSTRUCT(APPSTR1) CFLEVEL(5) RECOVER(YES)
END CFSTRUCT DETAILS
CSQM201I !QMA1 CSQMDRTC DIS CFSTRUCT DETAILS
CFSTRUCT(APPSTR2) CFLEVEL(5) RECOVER(NO)
END CFSTRUCT DETAILS
CSQM201I !QMA1 CSQMDRTC DIS CFSTRUCT DETAILS
CFSTRUCT(APPSTR3) CFLEVEL(2) RECOVER(YES)
END CFSTRUCT DETAILS
CSQM201I !QMA1 CSQMDRTC DIS CFSTRUCT DETAILS
CFSTRUCT(APPSTR4) RECOVER(YES)
END CFSTRUCT DETAILS
CSQM201I !QMA1 CSQMDRTC DIS CFSTRUCT DETAILS
CFSTRUCT(CSQSYSAPPL) CFLEVEL(3) RECOVER(YES)
END CFSTRUCT DETAILS
`), zos.Structures)
	// The values are {recoverable, known}.
	want := map[string][2]bool{"APPSTR1": {true, true}, "APPSTR2": {false, true}, "APPSTR3": {false, true}, "APPSTR4": {false, false}, "CSQSYSAPPL": {true, true}}
	got := map[string][2]bool{}
	for _, s := range g.Structures {
		recoverable, known := s.Recoverable()
		got[s.Name] = [2]bool{recoverable, known}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if recoverable, known := g.Admin.Recoverable(); recoverable || !known {
		t.Error("CSQ_ADMIN is not reported as unrecoverable")
	}
}

// In the SMDS buffer usage report (CSQE285I), the column "Lowest free" can be negative.
// Such a value must parse both in the layout of IBM's manual and with fewer spaces
// between the columns.
func TestNegativeLowestFree(t *testing.T) {
	head := "CSQE285I !QMA1 SMDS buffer usage ...\nApplication  Block  --------- Buffers ---------  Reads  Lowest  Wait\n" +
		"structure     size  Total In use  Saved   Empty  saved    free  rate\n"
	for name, row := range map[string]string{
		"compressed": "_APPSTR1   256K   100   0   1   99   0%   -12   3%\n",
		"aligned":    "_APPSTR1      256K    100      0      1      99     0%     -12    3%\n",
	} {
		t.Run(name, func(t *testing.T) {
			g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTRUCT\nCFSTRUCT(APPSTR1) CFLEVEL(5) RECOVER(YES) OFFLOAD(SMDS)\n>>> MQSC QMA1: DISPLAY USAGE TYPE(SMDS)\n"+
				head+row+"End of SMDS buffer usage report\n"), zos.DataSets)
			d, ok := g.DataSet("APPSTR1", "QMA1")
			if !ok {
				t.Fatalf("no data set; %v", g.Findings)
			}
			want := zos.BufferUsage{
				Known: true, BlockBytes: zos.KnownNumber(256 << 10), Total: zos.KnownNumber(100), InUse: zos.KnownNumber(0), Saved: zos.KnownNumber(1), Empty: zos.KnownNumber(99), ReadsSaved: zos.KnownNumber(0),
				LowestFree: zos.KnownNumber(-12), WaitRate: zos.KnownNumber(3),
			}
			if diff := cmp.Diff(want, d.Buffers); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// Each of the three members reports all three shared message data sets (SMDS). Each data
// set must appear only once in the result.
func TestDataSetsAreDeduplicated(t *testing.T) {
	var body strings.Builder
	for _, responder := range []string{"QMA1", "QMA2", "QMBK"} {
		body.WriteString("CSQN121I !QMA1 CSQNRQST 'DISPLAY SMDS' command responses from " + responder + "\n")
		for _, owner := range []string{"QMA1", "QMA2", "QMBK"} {
			body.WriteString("CSQM201I !" + responder + " CSQMDRTC DIS SMDS DETAILS\nSMDS(" + owner + ")\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)\nEND SMDS DETAILS\n")
		}
	}
	body.WriteString(">>> MQSC QMA1: DISPLAY SMDS(QMA2) CFSTRUCT(APPSTR1)\nSMDS(QMA2) CFSTRUCT(APPSTR1) DSBUFS(DEFAULT)\n")
	g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTRUCT\nCFSTRUCT(APPSTR1) CFLEVEL(5) OFFLOAD(SMDS) DSGROUP('MQP.*.SMDS') DSBUFS(100) DSEXPAND(YES)\n"+
		">>> MQSC QSG1: DISPLAY SMDS\n"+body.String()), zos.DataSets)
	var names []string
	for _, d := range g.DataSets {
		names = append(names, d.Structure+"/"+d.Owner+" "+d.Name)
	}
	want := []string{"APPSTR1/QMA1 MQP.QMA1.SMDS", "APPSTR1/QMA2 MQP.QMA2.SMDS", "APPSTR1/QMBK MQP.QMBK.SMDS"}
	if diff := cmp.Diff(want, names); diff != "" {
		t.Error(diff)
	}
	s, _ := g.Structure("APPSTR1")
	if got := s.Buffers(g.DataSets[0]); got != zos.KnownNumber(100) || s.Expands(g.DataSets[0]) != zos.Yes {
		t.Errorf("DSBUFS and DSEXPAND = %v, %v; want the structure's values, 100 and YES", got, s.Expands(g.DataSets[0]))
	}
}

// A reply is used only if it can be attributed to a member: message CSQN121I names the
// member, the reply has the member's command prefix (such as +QMBK), or the query was
// sent directly to the member.
func TestReplyAttribution(t *testing.T) {
	report := func(prefix string) string {
		return "CSQE280I " + prefix + "SMDS usage ...\nApplication  Offloaded  Total  Total data  Used data  Used\n" +
			"structure     messages  blocks     blocks     blocks  part\n_APPSTR1          1523     200        198        150   75%\nEnd of SMDS usage report\n"
	}
	definition := ">>> MQSC QSG1: DISPLAY CFSTRUCT\nCFSTRUCT(APPSTR1) CFLEVEL(5) OFFLOAD(SMDS)\n"
	// want is the member to which the reply is attributed, or empty if the reply is
	// dropped.
	for name, test := range map[string]struct{ blocks, want string }{
		"named by CSQN121I":                        {">>> MQSC QSG1: DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)\nCSQN121I !QMA1 CSQNRQST 'DISPLAY USAGE' command responses from QMA2\n" + report(""), "QMA2"},
		"named by CSQN121I, in capitals":           {">>> MQSC QSG1: DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)\n" + strings.ToUpper("CSQN121I !QMA1 CSQNRQST 'DISPLAY USAGE' command responses from QMA2\n"+report("")), "QMA2"},
		"by prefix":                                {">>> MQSC QSG1: DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)\n" + report("+QMBK "), "QMBK"},
		"no name or prefix":                        {">>> MQSC QSG1: DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)\n" + report(""), ""},
		"unknown prefix":                           {">>> MQSC QSG1: DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)\n" + report("!QMXX "), ""},
		"queried directly":                         {">>> MQSC QMA1: DISPLAY USAGE TYPE(SMDS)\n" + report(""), "QMA1"},
		"queried directly, with an unknown prefix": {">>> MQSC QMA1: DISPLAY USAGE TYPE(SMDS)\n" + report("CSQ7 "), "QMA1"},
	} {
		t.Run(name, func(t *testing.T) {
			g := readGroup(t, groupTranscript(definition+test.blocks), zos.DataSets)
			owners := ""
			for _, d := range g.DataSets {
				if d.Usage.Known {
					owners += d.Owner
				}
			}
			if owners != test.want {
				t.Errorf("owners %q, want %q", owners, test.want)
			}
		})
	}
}

// A member that does not respond to a command routed to all members (CMDSCOPE(*)) is
// recorded as having no command server.
func TestCommandServer(t *testing.T) {
	log := func(m string) string {
		return "CSQN121I !QMA1 CSQNRQST 'DISPLAY LOG' command responses from " + m + "\nCSQJ322I !" + m + " DISPLAY LOG report ...\nMAXARCH     500\nEnd of LOG report\n"
	}
	g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY LOG CMDSCOPE(*)\nCSQN137I !QMA1 CSQNDISP 'DISPLAY LOG' accepted for CMDSCOPE(*), sent to 3\n"+log("QMA1")+log("QMA2")), zos.Logs)
	got := map[string]zos.Flag{}
	for _, m := range g.Members {
		got[m.Name] = m.CommandServer
	}
	if diff := cmp.Diff(map[string]zos.Flag{"QMA1": zos.Yes, "QMA2": zos.Yes, "QMBK": zos.No}, got); diff != "" {
		t.Error(diff)
	}
	if !hasFinding(g, finding.NotChecked, "MQSC QMBK: DISPLAY LOG") {
		t.Errorf("no finding about the missing response from QMBK: %v", g.Findings)
	}
}

func hasFinding(g zos.Group, code finding.Code, text string) bool {
	for _, f := range g.Findings {
		if f.Code == code && strings.Contains(f.Message, text) {
			return true
		}
	}
	return false
}

// Missing responses must leave the data unknown, not 0 or NO.
func TestNoResponses(t *testing.T) {
	g := readGroup(t, groupTranscript(""), zos.Everything)
	if len(g.Structures)+len(g.DataSets)+len(g.Events)+len(g.Repository) > 0 || len(g.Members) != 3 {
		t.Errorf("group without responses: %+v", g)
	}
	for _, m := range g.Members {
		if diff := cmp.Diff(zos.Member{Name: m.Name, Status: zos.MemberUnknown}, m, compareOptions...); diff != "" {
			t.Error(diff)
		}
	}
	for _, query := range []string{"MQSC QSG1: DISPLAY GROUP", "MQSC QSG1: DISPLAY CFSTRUCT(*) ALL", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)"} {
		if !hasFinding(g, finding.NoResponse, query) {
			t.Errorf("no finding about the missing response to %s", query)
		}
	}
}

// The example transcript must match the description in its header.
func TestExample(t *testing.T) {
	text, err := os.ReadFile("../../../examples/qsg1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	g := readGroup(t, text, zos.Everything)
	for _, f := range g.Findings {
		t.Errorf("%s: %s", f.Code, f.Message)
	}
	var backedUp []string
	for _, s := range g.Structures {
		if recoverable, known := s.Recoverable(); recoverable && known && s.Backup.Taken() && s.Backup.QueueManager == "QMBK" && len(s.Backup.Logs) == len(g.Members) {
			backedUp = append(backedUp, s.Name)
		}
	}
	if got := strings.Join(backedUp, " "); got != "APPSTR1 CSQSYSAPPL" || len(g.Structures) != 4 {
		t.Errorf("backed up %q of %d structures, want APPSTR1 and CSQSYSAPPL of 4", got, len(g.Structures))
	}
	d, _ := g.DataSet("APPSTR1", "QMA1")
	if d.Usage.UsedPercent != zos.KnownNumber(91) || d.Catalog == nil || d.Catalog.Extents.Value != 11 || d.Catalog.Secondary.Value != 0 {
		t.Errorf("data set of QMA1 = %+v, want 91%% used, 11 extents and no secondary allocation", d)
	}
	d, _ = g.DataSet("APPSTR1", "QMBK")
	if d.Buffers.LowestFree != zos.KnownNumber(-12) {
		t.Errorf("lowest free of QMBK = %v, want -12", d.Buffers.LowestFree)
	}
	if len(g.Notes) != len(g.Members) || len(g.Repository) != 2 || len(g.Allocated) != 5 || len(g.Series(zos.UsedBlocks, "APPSTR1", "QMA1")) != 36 {
		t.Errorf("got %d notes, %d backup rows, %d allocations, %d samples; want one note per member, 2, 5, 36",
			len(g.Notes), len(g.Repository), len(g.Allocated), len(g.Series(zos.UsedBlocks, "APPSTR1", "QMA1")))
	}
	m, _ := g.Member("QMA1")
	if m.ArchiveRetention() != zos.KnownNumber(0) || m.ArchiveCapacity() != zos.KnownNumber(1000) || m.BSDS == nil || len(m.Archives.NonVSAM) != 16 {
		t.Errorf("QMA1: retention %v, capacity %v, %d archives; want 0, 1000, 16", m.ArchiveRetention(), m.ArchiveCapacity(), len(m.Archives.NonVSAM))
	}
}
