package smdsexpand

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// sortedCodes returns the distinct finding codes of a plan, sorted.
func sortedCodes(plan sdk.Plan) string {
	var codes []string
	for _, f := range plan.Findings {
		codes = append(codes, string(f.Code))
	}
	slices.Sort(codes)
	return strings.Join(slices.Compact(codes), " ")
}

// The example transcript (see exampleText) must give the results that the comments in
// that transcript describe. Findings name a data set as STRUCTURE/OWNER.
func TestExample(t *testing.T) {
	plan := planText(t, exampleText(t), nil)
	if got, want := sortedCodes(plan), "buffers-short data-set-expanded data-set-filling expansion-ahead extents-refreshed too-little-history"; got != want {
		t.Errorf("findings\n got %s\nwant %s", got, want)
	}
	for code, want := range map[finding.Code]string{
		finding.DataSetFilling:  "APPSTR1/QMA1: 91% is in use; the next expansion, at 90%, adds 182.8 MiB, a tenth of its size, since it has no secondary quantity",
		finding.DataSetExpanded: "APPSTR1/QMA1: it expanded at 2026-05-27 23:01:00 by 42480 pages to 466740 in all; it has 11 of 123 extents",
		finding.TooFewBuffers:   "APPSTR1/QMBK: 12 requests were waiting for a buffer at the same time (3% of all requests waited): ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(112), 112 x 256.0 KiB = 28.0 MiB of storage",
	} {
		if got := findingTexts(plan, code); len(got) != 1 || got[0] != want {
			t.Errorf("%s\n got %q\nwant %q", code, got, want)
		}
	}
	if len(plan.Actions) != 0 {
		t.Errorf("actions without a setting: %+v", plan.Actions)
	}
	verdicts := map[string]string{}
	for _, o := range plan.Objects {
		verdicts[o.Kind+" "+o.Name+" "+o.Owner] = o.Verdict
	}
	if got := fmt.Sprint(verdicts); got != fmt.Sprint(map[string]string{
		"data-set APPSTR1 QMA1": "expands", "data-set APPSTR1 QMA2": "fits", "data-set APPSTR1 QMBK": "fits",
		"data-set CSQSYSAPPL QMA1": "fits", "data-set CSQSYSAPPL QMA2": "fits", "data-set CSQSYSAPPL QMBK": "fits",
		"structure APPSTR1 ": "offloads", "structure CSQSYSAPPL ": "offloads",
	}) {
		t.Errorf("verdicts %s", got)
	}
	attrs := findObject(t, plan, "data-set", "APPSTR1", "QMA1").Attributes
	for name, want := range map[string]string{
		"used_blocks": "6634", "data_blocks": "7291", "total_blocks": "7292", "extents": "11", "extents_left": "112", "hi_a_rba": "1911767040", "lowest_free": "45",
		"buffers": "100", "buffer_bytes": "26214400", "connections": "3 of 3 usable", "next_expansion": "182.8 MiB",
	} {
		if attrs[name] != want {
			t.Errorf("%s is %q, want %q", name, attrs[name], want)
		}
	}
	if !strings.Contains(attrs["forecast"], " to ") || !strings.Contains(attrs["forecast"], "last value") {
		t.Errorf("forecast %q names no interval or no method", attrs["forecast"])
	}
	if attrs := findObject(t, plan, "structure", "APPSTR1", "").Attributes; attrs["size_used"] != "43" || attrs["entries_used"] != "78084" || attrs["offload_next"] != "OFFLD1SZ(32K) OFFLD1TH(70), 27 percentage points away" {
		t.Errorf("structure attributes: %v", attrs)
	}
}

// Fragments of the catalog listing (LISTCAT) for the data set that member QMA1 owns for
// structure APPSTR1. oneVolume is the section on its only volume, as in the example
// transcript. manyExtents is a statistics line with 250 extents instead of the example's
// 11. An extent is one contiguous area of a data set on disk; see growth.go.
const (
	oneVolume = `      VOLUME
        VOLSER------------MQV000     PHYREC-SIZE---------4096     HI-A-RBA------1911767040     EXTENT-NUMBER---------11
        DEVTYPE------X'3010200F'     PHYRECS/TRK-----------12     HI-U-RBA------1911767040     EXTENT-TYPE--------X'40'
        VOLFLAG------------PRIME     TRACKS/CA-------------15
`
	manyExtents = `        REC-DELETED------------0     SPLITS-CA--------------0     EXTENTS--------------250
`
)

// exampleWith250Extents returns the example with 250 extents, on three volumes, in QMA1's
// data set.
func exampleWith250Extents(t *testing.T) string {
	t.Helper()
	volumes := ""
	for i, n := range []int{123, 123, 4} { // a volume holds at most 123 extents
		volumes += strings.NewReplacer("MQV000", fmt.Sprintf("MQV%03d", i), "EXTENT-NUMBER---------11", fmt.Sprintf("EXTENT-NUMBER--------%3d", n)).Replace(oneVolume)
	}
	return edit(t, exampleText(t), oneVolume, volumes,
		"        REC-DELETED------------0     SPLITS-CA--------------0     EXTENTS---------------11\n", manyExtents)
}

// A data set that uses 250 of its 255 extents gives a warning, unless the option "extent
// constraint removal" raises the limit. A data set cannot shrink, so no finding may
// suggest shrinking it.
func TestFewExtentsLeft(t *testing.T) {
	text := exampleWith250Extents(t)
	plan := planText(t, text, nil)
	got := findingTexts(plan, finding.DataSetExtentsLow)
	if len(got) != 1 || !strings.HasPrefix(got[0], "APPSTR1/QMA1: 5 extents left: it has 250 of at most 255 (255 in total without extent constraint removal), enough for 1 expansion;") {
		t.Errorf("DataSetExtentsLow findings: %q", got)
	}
	// DCSMDS is the data class of the data set. With the option, 59 volumes of 123
	// extents each allow 7257 extents.
	plan = planText(t, text, map[string]any{"constraint_removed": []string{"DCSMDS"}, "volumes": int64(59)})
	if got := findingTexts(plan, finding.DataSetExtentsLow); got != nil {
		t.Errorf("DataSetExtentsLow findings: %q", got)
	}
	if attrs := findObject(t, plan, "data-set", "APPSTR1", "QMA1").Attributes; attrs["extents_left"] != "7007" || !strings.HasPrefix(attrs["extents_limit"], "7257 ") {
		t.Errorf("attributes with constraint removal: %v", attrs)
	}
	for _, f := range plan.Findings {
		if entry, _ := finding.Lookup(f.Code); strings.Contains(f.Message, "reduce") || strings.Contains(entry.Remedy, "smaller") {
			t.Errorf("%s suggests shrinking: %s", f.Code, f.Message)
		}
	}
}

// The "expect" setting gives the size of the messages that each data set must be able to
// hold. A data set expands at 90% usage, so 4500 cylinders of messages need over 5000
// cylinders. QMA2's data set has 1000 cylinders and grows by a tenth each time, so that
// takes 17 expansions.
func TestExpectSetting(t *testing.T) {
	plan := planText(t, exampleText(t), map[string]any{"expect": int64(4500 * sizing.Cylinder)})
	var texts []string
	for _, text := range findingTexts(plan, finding.ExpansionExpected) {
		if strings.HasPrefix(text, "APPSTR1/QMA2:") {
			texts = append(texts, text)
		}
	}
	if len(texts) != 1 || !strings.Contains(texts[0], "it is expected to hold 3.1 GiB, which requires 17 expansions;") {
		t.Errorf("findings for APPSTR1/QMA2: %q, want one with 17 expansions", texts)
	}
}

// With the alter_buffers setting, the recommended ALTER SMDS command is planned as an
// action on the member that owns the data set. buffer_storage limits the increase.
func TestAlterBuffers(t *testing.T) {
	plan := planText(t, exampleText(t), map[string]any{"alter_buffers": true})
	if len(plan.Actions) != 1 {
		t.Fatalf("want one action, got %+v", plan.Actions)
	}
	a := plan.Actions[0]
	if a.Command.Text != "ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(112)" || a.QueueManager != "QMBK" || a.Command.QueueManager != "QMBK" || a.Object != "APPSTR1/QMBK" ||
		a.Reason != "12 requests were waiting for a buffer at the same time (3% of all requests waited); 112 x 256.0 KiB = 28.0 MiB of storage" {
		t.Errorf("action: %+v", a)
	}
	plan = planText(t, exampleText(t), map[string]any{"alter_buffers": true, "buffer_storage": int64(25 << 20)})
	if len(plan.Actions) != 0 || !strings.Contains(findingTexts(plan, finding.TooFewBuffers)[0], "100 x 256.0 KiB = 25.0 MiB of storage, and more would exceed buffer_storage") {
		t.Errorf("at the storage limit: actions %+v, findings %q", plan.Actions, findingTexts(plan, finding.TooFewBuffers))
	}
	// In QMBK's row of DISPLAY USAGE, set the lowest free buffer count and the wait rate
	// to 0.
	plan = planText(t, edit(t, exampleText(t), "12%     -12    3%", "12%       0    0%"), map[string]any{"alter_buffers": true})
	if len(plan.Actions) != 0 || findingTexts(plan, finding.TooFewBuffers) != nil {
		t.Error("advice although no request waited")
	}
	plan = planText(t, edit(t, exampleText(t), "QMBK   3 !QMBK    ACTIVE ", "QMBK   3 !QMBK    INACTIVE"), map[string]any{"alter_buffers": true})
	for _, a := range plan.Actions {
		if a.QueueManager == "QMBK" {
			t.Errorf("a command to a member that does not run: %+v", a)
		}
	}
	plan = planText(t, exampleText(t), map[string]any{"buffer_storage": int64(20 << 20)})
	if got := findingTexts(plan, finding.BuffersTooLarge); len(got) != 6 || got[0] != "APPSTR1/QMA1: DSBUFS(100) of 256.0 KiB each use 25.0 MiB, but buffer_storage allows 20.0 MiB" {
		t.Errorf("BuffersTooLarge findings: %q", got)
	}
}

// A member issues CSQE219I ("extents refreshed") when it notices that another member's
// data set has expanded. Such messages with zero or negative pages give one warning and
// are not counted as an expansion.
func TestExtentsRefreshedIsNotExpansion(t *testing.T) {
	const line = "0 pages added, total pages 466740\n"
	withSecondMessage := line + "N 4000000 SYSA     2026147 23:03:00.00 STC00123 00000090  CSQE219I !QMA2 CSQEDSS4 Extents refreshed for SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS, -180 pages added, total pages 466740\n"
	plan := planText(t, edit(t, exampleText(t), line, withSecondMessage), nil)
	if got := findingTexts(plan, finding.DataSetExtentsRefreshed); len(got) != 1 || !strings.Contains(got[0], "pages were added (and 1 more like it); this is not an expansion") {
		t.Errorf("DataSetExtentsRefreshed findings: %q", got)
	}
	if got := findingTexts(plan, finding.DataSetExpanded); len(got) != 1 {
		t.Errorf("DataSetExpanded findings: %q", got)
	}
	// A positive count is not an expansion either; only the owner's CSQE217I is.
	plan = planText(t, edit(t, exampleText(t), " 0 pages added", " 42480 pages added"), nil)
	if len(findingTexts(plan, finding.DataSetExtentsRefreshed)) != 0 || len(findingTexts(plan, finding.DataSetExpanded)) != 1 {
		t.Errorf("finding codes: %v", sortedCodes(plan))
	}
	plan = planText(t, edit(t, exampleText(t), "CSQE217I !QMA1", "CSQE217I !QMA2"), nil)
	if got := findingTexts(plan, finding.DataSetExpanded); got != nil {
		t.Errorf("an expansion message from a member other than the owner was counted: %q", got)
	}
	plan = planText(t, edit(t, exampleText(t), ", 42480 pages added", ", 0 pages added"), nil)
	if got := findingTexts(plan, finding.DataSetExpanded); got != nil {
		t.Errorf("an expansion by 0 pages was counted: %q", got)
	}
}

// Each data set is listed once, however many members report it.
func TestOneObjectPerDataSet(t *testing.T) {
	plan := planText(t, exampleText(t), nil)
	var sets []string
	for _, o := range plan.Objects {
		if o.Kind == dataSetKind && o.Name == "APPSTR1" {
			sets = append(sets, o.Owner)
		}
	}
	if !slices.Equal(sets, []string{"QMA1", "QMA2", "QMBK"}) {
		t.Errorf("owners of the data sets: %v", sets)
	}
}

// The data set has no secondary quantity (a fixed amount by which it expands), so it
// expands by a tenth of its size when 90% is in use. It is 91% full and has 250 extents.
// That leaves 5 of 255 extents, or 7007 of 7257 (123 on each of 59 volumes) with extent
// constraint removal.
func TestGrowthWithoutSecondaryQuantity(t *testing.T) {
	text := edit(t, exampleWith250Extents(t), "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)", "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(YES)")
	plan := planText(t, text, nil)
	if got := strings.Join(findingTexts(plan, finding.DataSetFilling), ";"); !strings.Contains(got, "APPSTR1/QMA1: 91% is in use; the next expansion, at 90%, adds") || !strings.Contains(got, "a tenth of its size, since it has no secondary quantity") {
		t.Errorf("DataSetFilling findings: %q", got)
	}
	if got := strings.Join(findingTexts(plan, finding.DataSetExtentsLow), ";"); !strings.Contains(got, "APPSTR1/QMA1: 5 extents left: it has 250 of at most 255") {
		t.Errorf("DataSetExtentsLow findings: %q", got)
	}
	if entry, ok := finding.Lookup(finding.DataSetExtentsLow); !ok || entry.Severity != finding.Warning {
		t.Errorf("%+v is not a warning", entry)
	}
	attrs := findObject(t, planText(t, text, map[string]any{"constraint_removed": []string{"DCSMDS"}, "volumes": int64(59)}), "data-set", "APPSTR1", "QMA1").Attributes
	if attrs["extents_left"] != "7007" || !strings.HasPrefix(attrs["extents_limit"], "7257 ") {
		t.Errorf("attributes with constraint removal: %v", attrs)
	}
}

// The buffer row of DISPLAY USAGE must be parsed even if its columns are not aligned. A
// lowest free count of -12 means that 12 requests waited, so the advice is to raise
// DSBUFS from 100 to 112. A count of 0 gives no advice.
func TestBufferRowWithCompressedWhitespace(t *testing.T) {
	const row = "_APPSTR1      256K    100      0      1      99    12%     -12    3%"
	squeezed := edit(t, exampleText(t), row, "_APPSTR1   256K   100   0   1   99   0%   -12   3%")
	plan := planText(t, squeezed, nil)
	if attrs := findObject(t, plan, "data-set", "APPSTR1", "QMBK").Attributes; attrs["lowest_free"] != "-12" {
		t.Errorf("attributes: %v", attrs)
	}
	if got := findingTexts(plan, finding.TooFewBuffers); len(got) != 1 || !strings.Contains(got[0], "ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(112)") {
		t.Errorf("TooFewBuffers findings: %q", got)
	}
	planWithoutWaits := planText(t, edit(t, squeezed, "0%   -12   3%", "0%   0   0%"), nil)
	if got := findingTexts(planWithoutWaits, finding.TooFewBuffers); got != nil {
		t.Errorf("TooFewBuffers findings: %q", got)
	}
}

// CSQE219I may also end in "PAGES ADDED n". Two such messages, with -180 and 0 pages,
// give one warning. They count as no expansion and do not change the extent count.
func TestPagesAddedInUpperCase(t *testing.T) {
	const message = "CSQE219I !QMA2 CSQEDSS4 Extents refreshed for SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS, PAGES ADDED "
	lines := ""
	for _, added := range []string{"-180", "0"} {
		lines += "N 4000000 SYSA     2026147 23:03:00.00 STC00123 00000090  " + message + added + "\n"
	}
	withoutMessages := regexp.MustCompile(`(?m)^.*CSQE219I.*\n`).ReplaceAllString(exampleText(t), "")
	if got := findingTexts(planText(t, withoutMessages, nil), finding.DataSetExtentsRefreshed); got != nil {
		t.Fatalf("without the messages: %q", got)
	}
	plan := planText(t, edit(t, withoutMessages, syslogHeader, syslogHeader+lines), nil)
	if got := findingTexts(plan, finding.DataSetExtentsRefreshed); len(got) != 1 || !strings.Contains(got[0], "this is not an expansion") {
		t.Errorf("DataSetExtentsRefreshed findings: %q", got)
	}
	if got := findingTexts(plan, finding.DataSetExpanded); len(got) != 1 || !strings.Contains(got[0], "42480 pages") {
		t.Errorf("DataSetExpanded findings: %q", got)
	}
	if attrs := findObject(t, plan, "data-set", "APPSTR1", "QMA1").Attributes; attrs["extents"] != "11" {
		t.Errorf("attributes: %v", attrs)
	}
}

// The advice to add buffers needs only the output of DISPLAY USAGE. That output may still
// show the old statistics after the number of buffers (DSBUFS) has been raised; the
// advice must then not be repeated.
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
	if got := findingTexts(planText(t, usageOnly, nil), finding.TooFewBuffers); len(got) != 1 || !strings.Contains(got[0], "DSBUFS(112)") {
		t.Errorf("TooFewBuffers findings: %q", got)
	}
	raised := usageOnly + ">>> MQSC QSG1: DIS CFSTRUCT\nCFSTRUCT(APPSTR1) OFFLOAD(SMDS) DSBUFS(112)\n"
	if got := findingTexts(planText(t, raised, nil), finding.TooFewBuffers); got != nil {
		t.Errorf("TooFewBuffers findings: %q", got)
	}
}

// The LISTCAT output may be recorded for the owning member instead of the group. At 252
// of 255 extents the data set cannot expand, because the system reserves the last four.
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
	if got := findingTexts(planText(t, listing, nil), finding.DataSetExtentsLow); len(got) != 1 || !strings.Contains(got[0], "5 extents left") {
		t.Errorf("DataSetExtentsLow findings: %q", got)
	}
	plan := planText(t, edit(t, listing, "-250", "-252"), nil)
	if !slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool {
		return f.Severity == finding.Critical && strings.Contains(f.Message, "no extent is left")
	}) {
		t.Errorf("no critical finding about exhausted extents: %v", plan.Findings)
	}
}
