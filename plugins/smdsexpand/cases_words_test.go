package smdsexpand

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// The data set has a primary of 1000 cylinders, no secondary quantity, DSEXPAND(YES), 91%
// usage and 250 extents. It expands at 90%, by a tenth. It has 5 of 255 extents left, or
// 7007 of 59 x 123 with extent constraint removal.
func TestGrowthWithoutSecondaryQuantity(t *testing.T) {
	text := edit(t, exampleWith250Extents(t), "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)", "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(YES)")
	plan := planText(t, text, nil)
	if got := strings.Join(findingTexts(plan, finding.DataSetFilling), ";"); !strings.Contains(got, "APPSTR1/QMA1: 91% is in use; the next expansion, at 90%, adds") || !strings.Contains(got, "a tenth of its size, since it has no secondary quantity") {
		t.Error(got)
	}
	if got := strings.Join(findingTexts(plan, finding.ExtentsShort), ";"); !strings.Contains(got, "APPSTR1/QMA1: 5 extents left: it has 250 of at most 255") {
		t.Error(got)
	}
	if entry, ok := finding.Lookup(finding.ExtentsShort); !ok || entry.Severity != finding.Warning {
		t.Errorf("%+v is not a warning", entry)
	}
	facts := findObject(t, planText(t, text, map[string]any{"constraint_removed": []string{"DCSMDS"}, "volumes": int64(59)}), "data-set", "APPSTR1", "QMA1").Facts
	if facts["extents_left"] != "7007" || !strings.HasPrefix(facts["extents_limit"], "7257 ") {
		t.Errorf("%v", facts)
	}
}

// With compressed whitespace, the row still yields -12 and the advice DSBUFS(112). A
// value of 0 gives no advice.
func TestBufferRowWithCompressedWhitespace(t *testing.T) {
	const row = "_APPSTR1      256K    100      0      1      99    12%     -12    3%"
	squeezed := edit(t, exampleText(t), row, "_APPSTR1   256K   100   0   1   99   0%   -12   3%")
	plan := planText(t, squeezed, nil)
	if facts := findObject(t, plan, "data-set", "APPSTR1", "QMBK").Facts; facts["lowest_free"] != "-12" {
		t.Errorf("%v", facts)
	}
	if got := findingTexts(plan, finding.BuffersShort); len(got) != 1 || !strings.Contains(got[0], "ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(112)") {
		t.Errorf("%q", got)
	}
	none := planText(t, edit(t, squeezed, "0%   -12   3%", "0%   0   0%"), nil)
	if got := findingTexts(none, finding.BuffersShort); got != nil {
		t.Errorf("%q", got)
	}
}

// PAGES ADDED -180 and 0 give one warning, no expansion, and no change to the extent
// count.
func TestPagesAddedInUpperCase(t *testing.T) {
	const message = "CSQE219I !QMA2 CSQEDSS4 Extents refreshed for SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS, PAGES ADDED "
	lines := ""
	for _, added := range []string{"-180", "0"} {
		lines += "N 4000000 SYSA     2026147 23:03:00.00 STC00123 00000090  " + message + added + "\n"
	}
	quiet := regexp.MustCompile(`(?m)^.*CSQE219I.*\n`).ReplaceAllString(exampleText(t), "")
	if got := findingTexts(planText(t, quiet, nil), finding.ExtentsRefreshed); got != nil {
		t.Fatalf("without the messages: %q", got)
	}
	plan := planText(t, edit(t, quiet, syslogHeader, syslogHeader+lines), nil)
	if got := findingTexts(plan, finding.ExtentsRefreshed); len(got) != 1 || !strings.Contains(got[0], "this is not an expansion") {
		t.Errorf("%q", got)
	}
	if got := findingTexts(plan, finding.DataSetExpanded); len(got) != 1 || !strings.Contains(got[0], "42480 pages") {
		t.Errorf("%q", got)
	}
	if facts := findObject(t, plan, "data-set", "APPSTR1", "QMA1").Facts; facts["extents"] != "11" {
		t.Errorf("%v", facts)
	}
}

// The advice needs only DISPLAY USAGE. Once DSBUFS has been raised, the same statistics
// do not repeat it.
func TestBufferAdviceFromUsageOnly(t *testing.T) {
	const usageOnly = `>>> QSG QSG1 zos
>>> MEMBER QMA1 QSG1 active
>>> MQSC QMA1: DIS USAGE TYPE(SMDS)
CSQE285I +QMA1 SMDS buffer usage ...
Application  Block  --------- Buffers ---------  Reads  Lowest  Wait
structure     size  Total In use  Saved   Empty  saved    free  rate
_APPSTR1   256K   100   0   1   99   0%   -12   3%
End of SMDS buffer usage report
`
	if got := findingTexts(planText(t, usageOnly, nil), finding.BuffersShort); len(got) != 1 || !strings.Contains(got[0], "DSBUFS(112)") {
		t.Errorf("%q", got)
	}
	raised := usageOnly + ">>> MQSC QSG1: DIS CFSTRUCT\nCFSTRUCT(APPSTR1) OFFLOAD(SMDS) DSBUFS(112)\n"
	if got := findingTexts(planText(t, raised, nil), finding.BuffersShort); got != nil {
		t.Errorf("%q", got)
	}
}

// The catalog may be listed on the owner's system. With only three extents left, all
// reserved, the data set cannot expand.
func TestCatalogListedByOwner(t *testing.T) {
	const listing = `>>> QSG QSG1 zos
>>> MEMBER QMA1 QSG1 active
>>> MQSC QSG1: DIS CFSTRUCT
CFSTRUCT(APPSTR1) OFFLOAD(SMDS) DSGROUP(MQP.*.SMDS) DSEXPAND(YES)
>>> MQSC QMA1: DIS USAGE TYPE(SMDS)
CSQE280I +QMA1 SMDS usage ...
Application  Offloaded  Total  Total data  Used data  Used
structure     messages  blocks     blocks     blocks  part
_APPSTR1          1523    2812       2811       2558   91%
End of SMDS usage report
>>> IDCAMS QMA1: LISTC ENT(MQP.QMA1.SMDS) ALL
CLUSTER ------- MQP.QMA1.SMDS
   DATA ------- MQP.QMA1.SMDS.DATA
      STATISTICS
        EXTENTS--------------250
IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 0
`
	if got := findingTexts(planText(t, listing, nil), finding.ExtentsShort); len(got) != 1 || !strings.Contains(got[0], "5 extents left") {
		t.Errorf("%q", got)
	}
	plan := planText(t, edit(t, listing, "-250", "-252"), nil)
	if !slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool {
		return f.Severity == finding.Critical && strings.Contains(f.Text, "no extent is left")
	}) {
		t.Errorf("%v", plan.Findings)
	}
}
