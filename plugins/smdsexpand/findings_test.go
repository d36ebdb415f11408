package smdsexpand

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

// Most tests in this file plan a modified copy of the example transcript (see
// exampleText). In it, the shared message data set (SMDS) that queue manager QMA1 owns
// for the structure APPSTR1 is 91% full. Findings call that data set APPSTR1/QMA1.
// DSEXPAND says whether a data set expands automatically, and EXPANDST whether an
// expansion has failed or reached the limit.

// syslogHeader starts QMA1's SYSLOG block in the example.
const syslogHeader = ">>> SYSLOG QMA1   # unsolicited messages\n"

// exampleWithMessage returns the example with an extra message in QMA1's SYSLOG.
func exampleWithMessage(t *testing.T, message string) string {
	t.Helper()
	return edit(t, exampleText(t), syslogHeader, syslogHeader+"N 4000000 SYSA     2026148 01:10:00.00 STC00123 00000090  "+message+"\n")
}

// ownerConnection is the DISPLAY SMDSCONN output, in the example transcript, for QMA1's
// connection to its own data set for APPSTR1.
const ownerConnection = "SMDSCONN(QMA1)\nCFSTRUCT(APPSTR1)\nOPENMODE(UPDATE)\nSTATUS(OPEN)\nAVAIL(NORMAL)\nEXPANDST(NORMAL)"

// A data set that failed to expand, or is full, gives a critical finding with advice.
// Each case adds a console message to the example transcript or changes an attribute in
// it.
func TestFailedExpansions(t *testing.T) {
	const advice = "first remove the cause: free space on its volumes or add volumes (IDCAMS ALTER MQP.QMA1.APPSTR1.SMDS.DATA ADDVOLUMES(*)); " +
		"then issue ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSEXPAND(YES)"
	tests := []struct {
		name, text string
		code       finding.Code
		want       string // substring of the finding
		// the data set's verdict: it is nearly full, and either "expands" or cannot
		// expand ("full")
		verdict string
	}{
		{"an expansion was unsuccessful", exampleWithMessage(t, "CSQE218E !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS expansion was unsuccessful"),
			finding.ExpansionFailed, "an expansion failed at 2026-05-28 01:10:00 (CSQE218E); " + advice, "expands"},
		{"the maximum number of extents is reached", exampleWithMessage(t, "CSQE215I !QMA1 CSQEDSS2 Further expansion of SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS is not possible because the maximum number of extents have been allocated"),
			finding.ExpansionFailed, "copy it to a data set with larger extents: close it on all members with RESET SMDS(QMA1)", "expands"},
		{"the data set has become full", exampleWithMessage(t, "CSQE239I !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS has become full so new large messages can no longer be stored in it"),
			finding.DataSetFull, "it became full at 2026-05-28 01:10:00 (CSQE239I)", "expands"},
		{"EXPANDST(FAILED)", edit(t, exampleText(t), ownerConnection, strings.Replace(ownerConnection, "EXPANDST(NORMAL)", "EXPANDST(FAILED)", 1)),
			finding.ExpansionFailed, "EXPANDST(FAILED); " + advice, "full"},
		{"EXPANDST(FAILED) and full", edit(t, exampleText(t), ownerConnection, strings.Replace(ownerConnection, "EXPANDST(NORMAL)", "EXPANDST(FAILED)", 1)),
			finding.DataSetFull, "91% is in use, and it cannot expand: EXPANDST(FAILED)", "full"},
		{"EXPANDST(MAXIMUM)", edit(t, exampleText(t), ownerConnection, strings.Replace(ownerConnection, "EXPANDST(NORMAL)", "EXPANDST(MAXIMUM)", 1)),
			finding.ExpansionFailed, "EXPANDST(MAXIMUM); copy it to a data set with larger extents", "full"},
		{"DSEXPAND(NO)", edit(t, exampleText(t), "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)", "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(NO)"),
			finding.DataSetFull, "91% is in use, and it cannot expand: DSEXPAND(NO)", "full"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := planText(t, test.text, nil)
			got := findingTexts(plan, test.code)
			if len(got) != 1 || !strings.HasPrefix(got[0], "APPSTR1/QMA1: ") || !strings.Contains(got[0], test.want) {
				t.Errorf("findings %q, want one that contains %q", got, test.want)
			}
			if worst, _ := finding.MaxSeverity(plan.Findings); worst != finding.Critical {
				t.Errorf("highest severity is %s, want critical", worst)
			}
			if o := findObject(t, plan, "data-set", "APPSTR1", "QMA1"); o.Verdict != test.verdict {
				t.Errorf("verdict %s (%s), want %s", o.Verdict, o.Reason, test.verdict)
			}
			if len(plan.Actions) != 0 {
				t.Errorf("unexpected actions: %+v", plan.Actions)
			}
		})
	}
}

// A failed expansion is reported only for as long as the "recent" setting says, one day
// by default. Here the message is two days old.
func TestOldFailureIsNotReported(t *testing.T) {
	text := exampleWithMessage(t, "CSQE218E !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS expansion was unsuccessful")
	// System log dates are the year and the day of the year: 2026148 is 28 May.
	text = edit(t, text, "2026148 01:10:00.00", "2026146 01:10:00.00")
	if got := findingTexts(planText(t, text, nil), finding.ExpansionFailed); got != nil {
		t.Errorf("ExpansionFailed findings: %q", got)
	}
	if got := findingTexts(planText(t, text, map[string]any{"recent": 3 * day}), finding.ExpansionFailed); len(got) != 1 {
		t.Errorf("ExpansionFailed findings: %q", got)
	}
}

// For a data set listed in the expand_again setting, a command to turn expansion on again
// is planned only if it is off (DSEXPAND is NO) and extents are left. Otherwise a finding
// says that no command is issued.
func TestExpandAgain(t *testing.T) {
	expansionOff := edit(t, exampleText(t), "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)", "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(NO)")
	tests := []struct {
		name, text, listed, want string
	}{
		{"another data set is listed", expansionOff, "APPSTR1/QMA2", ""},
		{"the data set is listed", expansionOff, "APPSTR1/QMA1", "ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSEXPAND(YES)"},
		{"expansion already enabled", exampleText(t), "APPSTR1/QMA1", ""},
		{"no extents left", edit(t, expansionOff, ownerConnection, strings.Replace(ownerConnection, "EXPANDST(NORMAL)", "EXPANDST(MAXIMUM)", 1)), "APPSTR1/QMA1", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := planText(t, test.text, map[string]any{"expand_again": []string{test.listed}})
			var got []string
			for _, a := range plan.Actions {
				got = append(got, a.Command.Text)
			}
			if strings.Join(got, ";") != test.want {
				t.Errorf("planned commands %q, want %q", got, test.want)
			}
			isReported := strings.Contains(strings.Join(findingTexts(plan, finding.ExpansionOff), ";"), "it is listed in expand_again, but no command is issued")
			if isReported != (test.want == "") {
				t.Errorf("finding that no command is issued: %v; want it only if none is planned", isReported)
			}
		})
	}
}

// The alter_expand setting enables expansion on a data set with DSEXPAND(NO) whose usage
// has reached full_percent, unless an expansion has failed.
func TestAlterExpand(t *testing.T) {
	expansionOff := edit(t, exampleText(t), "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)", "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(NO)")
	failed := edit(t, expansionOff, ownerConnection, strings.Replace(ownerConnection, "EXPANDST(NORMAL)", "EXPANDST(FAILED)", 1))
	for name, test := range map[string]struct {
		text        string
		enabled     bool
		fullPercent int64
		actions     int
	}{
		"the data set is filling":     {text: expansionOff, enabled: true, fullPercent: 1, actions: 1},
		"alter_expand is off":         {text: expansionOff, enabled: false, fullPercent: 1, actions: 0},
		"usage is below full_percent": {text: expansionOff, enabled: true, fullPercent: 100, actions: 0},
		"an expansion has failed":     {text: failed, enabled: true, fullPercent: 1, actions: 0},
	} {
		if plan := planText(t, test.text, map[string]any{"alter_expand": test.enabled, "full_percent": test.fullPercent}); len(plan.Actions) != test.actions {
			t.Errorf("%s: actions %+v, want %d", name, plan.Actions, test.actions)
		}
	}
}

// If a data set has more extents than an earlier run recorded, an expansion is reported
// even though the system log has no expansion message (CSQE217I).
func TestExpansionWithoutMessage(t *testing.T) {
	// A history row: an earlier run saw 10 extents. The expansion message is disguised by
	// changing its ID.
	historyRow := "2026-05-27T02:00:00+02:00,smds-extents,APPSTR1,QMA1,10\n"
	text := edit(t, exampleText(t), "AT,KIND,LIBRARY,SEGMENT,POSITION\n", "AT,KIND,LIBRARY,SEGMENT,POSITION\n"+historyRow,
		"CSQE217I !QMA1", "CSQE212I !QMA1")
	got := findingTexts(planText(t, text, nil), finding.DataSetExpanded)
	if len(got) != 1 || !strings.Contains(got[0], "it had 10 extents at 2026-05-27 02:00 and has 11 now, although no expansion message was seen") {
		t.Errorf("DataSetExpanded findings: %q", got)
	}
	text = edit(t, text, "QMA1,10\n", "QMA1,11\n")
	if got := findingTexts(planText(t, text, nil), finding.DataSetExpanded); got != nil {
		t.Errorf("DataSetExpanded findings: %q", got)
	}
}

// Failed data sets, and members that cannot use a data set, are reported.
func TestUnavailableDataSet(t *testing.T) {
	text := edit(t, exampleText(t), ownerConnection, strings.NewReplacer("STATUS(OPEN)", "STATUS(ALLOCFAIL)", "AVAIL(NORMAL)", "AVAIL(ERROR)").Replace(ownerConnection))
	plan := planText(t, text, nil)
	if got := findingTexts(plan, finding.DataSetUnavailable); len(got) != 1 ||
		got[0] != "APPSTR1/QMA1: STATUS(ALLOCFAIL) AVAIL(ERROR) on QMA1; after removing the cause, issue on each of them: START SMDSCONN(QMA1) CFSTRUCT(APPSTR1)" {
		t.Errorf("DataSetUnavailable findings: %q", got)
	}
	if got := findObject(t, plan, "data-set", "APPSTR1", "QMA1").Attributes["connections"]; got != "2 of 3 usable" {
		t.Errorf("connections: %s", got)
	}
	text = edit(t, exampleText(t), "SMDS(QMA2)\nSTATUS(ACTIVE)\nACCESS(ENABLED)", "SMDS(QMA2)\nSTATUS(FAILED)\nACCESS(SUSPENDED)")
	if got := findingTexts(planText(t, text, nil), finding.DataSetFailed); len(got) != 2 || got[0] != "APPSTR1/QMA2: STATUS(FAILED) ACCESS(SUSPENDED)" {
		t.Errorf("DataSetFailed findings: %q", got)
	}
	text = edit(t, exampleText(t), "SMDS(QMA2)\nSTATUS(ACTIVE)\nACCESS(ENABLED)", "SMDS(QMA2)\nSTATUS(ACTIVE)\nACCESS(DISABLED)")
	if got := findingTexts(planText(t, text, nil), finding.DataSetUnavailable); len(got) != 2 {
		t.Errorf("DataSetUnavailable findings: %q", got)
	}
}

// Each case changes the structure APPSTR1 in the example transcript, or a setting, and
// gives the resulting finding. offload.go explains the offload rules.
func TestStructureFindings(t *testing.T) {
	tests := []struct {
		name, text string
		settings   map[string]any
		code       finding.Code
		want       string
	}{
		{"small blocks", edit(t, exampleText(t), "DSGROUP(MQP.*.APPSTR1.SMDS)\nDSBLOCK(256K)", "DSGROUP(MQP.*.APPSTR1.SMDS)\nDSBLOCK(32K)"), nil,
			finding.BlockSizeSmall, "APPSTR1: DSBLOCK(32K) is below the recommended minimum of 64K; it cannot be changed once a data set has been opened"},
		{"an offload rule is active", edit(t, exampleText(t), "SIZEUSED(43)", "SIZEUSED(75)"), nil,
			finding.OffloadRules, "APPSTR1: it is 75% full; offloading messages of 32 KB or more, by OFFLD1SZ(32K) OFFLD1TH(70); next rule: OFFLD2SZ(4K) OFFLD2TH(80), 5 percentage points away"},
		{"an offload rule is about to take effect", edit(t, exampleText(t), "SIZEUSED(43)", "SIZEUSED(66)"), nil,
			finding.OffloadRules, "APPSTR1: it is 66% full; offloading messages over 63 KB; next rule: OFFLD1SZ(32K) OFFLD1TH(70), 4 percentage points away"},
		{"all offload rules are disabled", edit(t, exampleText(t), "SIZEUSED(43)", "SIZEUSED(75)", "OFFLD1TH(70)", "OFFLD1TH(100)", "OFFLD2TH(80)", "OFFLD2TH(100)", "OFFLD3TH(90)", "OFFLD3TH(100)"), nil,
			finding.OffloadRules, "APPSTR1: it is 75% full, and no rule offloads messages of up to 63 KB; issue ALTER CFSTRUCT(APPSTR1) " + defaultRules},
		{"large data sets", exampleText(t), map[string]any{"backup_data": int64(3 << 30)},
			finding.BackupLarge, "CSQSYSAPPL: its data sets hold 3.7 GiB; it was last backed up at 2026-05-28 01:58:00, 0 MB"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := findingTexts(planText(t, test.text, test.settings), test.code); len(got) != 1 || got[0] != test.want {
				t.Errorf("\n got %q\nwant %q", got, test.want)
			}
		})
	}
}

// If an offload rule fills a data set that cannot expand, the advice is to raise its
// threshold.
func TestFullBecauseOfOffloadRule(t *testing.T) {
	text := edit(t, exampleText(t), "SIZEUSED(43)", "SIZEUSED(75)", ownerConnection, strings.Replace(ownerConnection, "EXPANDST(NORMAL)", "EXPANDST(FAILED)", 1))
	got := findingTexts(planText(t, text, nil), finding.DataSetFull)
	if len(got) != 1 || !strings.HasSuffix(got[0], "to keep more messages in the structure, issue ALTER CFSTRUCT(APPSTR1) OFFLD1TH(80)") {
		t.Errorf("DataSetFull findings: %q", got)
	}
}

func TestPlanIsEmptyForManagerOutsideGroup(t *testing.T) {
	plan := planText(t, ">>> QMGR CSQ1 zos\n", nil)
	if len(plan.Findings)+len(plan.Actions) != 0 {
		t.Errorf("plan is not empty: %+v", plan)
	}
}

// Without responses there is a critical finding, and no objects or actions.
func TestNoResponses(t *testing.T) {
	plan := planText(t, ">>> CLOCK 2026-05-28T02:00:00+02:00\n>>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n", map[string]any{"alter_buffers": true})
	if len(plan.Actions) != 0 || len(plan.Objects) != 0 || len(plan.Charts) != 0 {
		t.Errorf("plan has objects, actions or charts: %+v", plan)
	}
	if worst, ok := finding.MaxSeverity(plan.Findings); !ok || worst != finding.Critical {
		t.Error("no critical finding")
	}
}

// Only the queue manager that owns a data set reports its usage. If that member is not
// active, the usage is reported as unknown.
func TestOwnerNotActive(t *testing.T) {
	g := zostest.Group(zostest.Size{Members: 3, Structures: 2, Days: 6})
	g.Members[0].Status = zos.MemberInactive
	plan := planText(t, string(zostest.Transcript(g, zostest.CommandServer)), nil)
	got := findingTexts(plan, finding.NotChecked)
	if !slices.Contains(got, "APP1/QMA1, CSQSYSAPPL/QMA1: usage is unknown: only an active owner reports it") {
		t.Errorf("NotChecked findings: %q", got)
	}
	if o := findObject(t, plan, "data-set", "APP1", "QMA1"); o.Verdict != "not-known" || o.Attributes["used_blocks"] != "" {
		t.Errorf("data set of the inactive owner: %+v", o)
	}
}

// Without the catalog listing (LISTCAT), a data set's extents are unknown. The plan says
// so and makes no claim about its capacity.
func TestWithoutCatalog(t *testing.T) {
	text := exampleText(t)
	from := strings.Index(text, ">>> IDCAMS QSG1: LISTCAT")
	to := from + 1 + strings.Index(text[from+1:], "\n>>> ") + 1
	plan := planText(t, text[:from]+text[to:], nil)
	o := findObject(t, plan, "data-set", "APPSTR1", "QMA1")
	if o.Attributes["extents"] != "" || o.Attributes["next_expansion"] != "" || o.Verdict != "expands" {
		t.Errorf("data set without a catalog entry: %+v", o)
	}
	if len(findingTexts(plan, finding.NotChecked)) == 0 || findingTexts(plan, finding.DataSetCapacityLow) != nil {
		t.Errorf("finding codes: %v", sortedCodes(plan))
	}
}

// A member that has run out of active log space (CSQJ111A), with a full log still waiting
// to be archived, must give a critical finding.
func TestMemberFailureIsReported(t *testing.T) {
	const header = ">>> SYSLOG QMA2\n"
	// "1 of 4" is the number of full logs to offload (archive) in the output of DISPLAY
	// LOG.
	plan := planText(t, edit(t, exampleText(t), header, header+"CSQJ111A !QMA2 OUT OF SPACE\n", "0 of 4", "1 of 4"), nil)
	for _, f := range plan.Findings {
		if f.Code == finding.LogError && f.Severity == finding.Critical {
			return
		}
	}
	t.Errorf("no critical log-error in %v", plan.Findings)
}
