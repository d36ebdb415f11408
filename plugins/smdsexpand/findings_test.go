package smdsexpand

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
)

// Each case edits the example, in which APPSTR1/QMA1 is 91% full and has just expanded, and
// twelve requests waited for a buffer on QMBK. The plan must contain all of want, except
// that a text after "!" must not occur.
func TestPlan(t *testing.T) {
	const (
		syslog     = ">>> SYSLOG QMA1   # unsolicited messages\n"
		history    = "AT,KIND,LIBRARY,SEGMENT,POSITION\n"
		connection = "SMDSCONN(QMA1)\nCFSTRUCT(APPSTR1)\nOPENMODE(UPDATE)\nSTATUS(OPEN)\nAVAIL(NORMAL)\nEXPANDST(NORMAL)"
		definition = "SMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)"
		status     = "SMDS(QMA2)\nSTATUS(ACTIVE)\nACCESS(ENABLED)"
		enable     = "planned QMA1 ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSEXPAND(YES)"
	)
	type list = []string
	change := func(block, from, to string) list { return list{block, strings.Replace(block, from, to, 1)} }
	message := func(at, id string) list {
		return list{syslog, syslog + "N 4000000 SYSA     " + at + ":00.00 STC00123 00000090  " + id + " !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set X\n"}
	}
	extents := func(n string) list {
		return list{"EXTENTS---------------11", "EXTENTS--------------" + n, "EXTENT-NUMBER---------11", "EXTENT-NUMBER--------" + n}
	}
	off := change(definition, "DSEXPAND(DEFAULT)", "DSEXPAND(NO)")
	used := func(percent string) list { return list{"6634   91%", "6634   " + percent + "%"} }
	undated := func(id string) list {
		return list{syslog, syslog + id + " !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set X\n"}
	}
	onOthers := func(state string) list {
		return change(strings.Replace(connection, "UPDATE", "READONLY", 1), "EXPANDST(NORMAL)", state)
	}
	noHistory := list{"smds-used", "other"}
	at4GiB := list{"EXT-ADDR", "", "1911767040", "4294000000"}
	alter := map[string]any{"alter_buffers": true, "alter_expand": true}
	tests := map[string]struct {
		settings    map[string]any
		edits, want list
	}{
		"example": {nil, nil, list{"info data-set-filling APPSTR1/QMA1 {91 percent}", "warning data-set-expanded APPSTR1/QMA1 {112 count}",
			"warning buffers-misconfigured APPSTR1/QMBK {12 count}", "Issue `ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(112)",
			"APPSTR1/QMA1 filling", "APPSTR1/QMA2 ok", "extents:11 extents_left:112 extents_limit:123 forecast_blocks:", "!planned", "!critical"}},

		"more buffers":           {alter, nil, list{"planned QMBK ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(112)", "!DSEXPAND(YES)"}},
		"some more buffers":      {map[string]any{"alter_buffers": true, "max_buffer_storage": int64(51 << 20)}, nil, list{"planned QMBK ALTER SMDS(QMBK) CFSTRUCT(APPSTR1) DSBUFS(104)"}},
		"too much storage":       {map[string]any{"alter_buffers": true, "max_buffer_storage": int64(20 << 20)}, nil, list{"!planned", "APPSTR1/QMA1: DSBUFS(100) uses 25.0 MiB"}},
		"short of storage":       {alter, list{syslog, syslog + "CSQY225E !QMBK CSQSCTL Queue manager is critically short of local storage above the bar\n"}, list{"!planned", "QMBK has recently been short of storage"}},
		"another is short":       {alter, undated("CSQY224I"), list{"planned QMBK"}},
		"no request waited":      {alter, list{"12%     -12    3%", "12%       0    0%"}, list{"!planned", "!buffers-misconfigured"}},
		"one wait":               {nil, list{"12%     -12    3%", "12%      -1    1%"}, list{"info buffers-misconfigured APPSTR1/QMBK"}},
		"waits go on":            {nil, list{"12%     -12    3%", "12%      -1    2%"}, list{"warning buffers-misconfigured APPSTR1/QMBK"}},
		"buffers already raised": {alter, change("SMDS(QMBK)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)", "DEFAULT", "112"), list{"!planned", "!buffers-misconfigured"}},
		"owner stopped":          {alter, list{"QMBK   3 !QMBK    ACTIVE ", "QMBK   3 !QMBK    INACTIVE"}, list{"!planned QMBK"}},

		"expansion off":        {nil, off, list{"critical data-set-full APPSTR1/QMA1", "APPSTR1/QMA1 full", "!planned"}},
		"expansion turned on":  {alter, off, list{enable}},
		"expansion failed":     {alter, append(change(connection, "EXPANDST(NORMAL)", "EXPANDST(FAILED)"), off...), list{"critical expansion-failed APPSTR1/QMA1", "ADDVOLUMES", "!" + enable}},
		"failure message":      {alter, append(message("2026148 01:10", "CSQE218E"), off...), list{"critical expansion-failed APPSTR1/QMA1", "!" + enable}},
		"maximum reached":      {nil, message("2026148 01:10", "CSQE215I"), list{"critical expansion-failed", "RESET SMDS(QMA1)"}},
		"maximum, no message":  {alter, append(change(connection, "EXPANDST(NORMAL)", "EXPANDST(MAXIMUM)"), off...), list{"critical expansion-failed APPSTR1/QMA1", "RESET SMDS(QMA1)", "!" + enable}},
		"expanded since":       {nil, message("2026147 20:00", "CSQE218E"), list{"!expansion-failed"}},
		"full":                 {nil, message("2026148 01:10", "CSQE239I"), list{"critical data-set-full APPSTR1/QMA1"}},
		"full two days ago":    {nil, message("2026146 01:10", "CSQE239I"), list{"!data-set-full"}},
		"no pages added":       {nil, list{", 42480 pages added", ", 0 pages added"}, list{"!data-set-expanded"}},
		"not from the owner":   {nil, list{"CSQE217I !QMA1", "CSQE217I !QMA2"}, list{"!data-set-expanded"}},
		"expansion not logged": {nil, list{"CSQE217I", "CSQE212I", history, history + "2026-05-27T02:00:00+02:00,smds-extents,APPSTR1,QMA1,10\n"}, list{"from 10 to 11 extents"}},
		"few extents":          {nil, extents("113"), list{"warning data-set-capacity-low APPSTR1/QMA1", "APPSTR1/QMA1 capacity low"}},
		"no extents":           {alter, append(extents("119"), off...), list{"critical data-set-full", "!" + enable}},
		"more volumes": {map[string]any{"extent_constraint_removal_classes": list{"DCSMDS"}, "dynamic_volume_count": int64(59)}, extents("119"),
			list{"extents_limit:7257", "!data-set-full"}},

		"failed on another member":  {nil, onOthers("EXPANDST(FAILED)"), list{"critical expansion-failed APPSTR1/QMA1", "critical data-set-full APPSTR1/QMA1"}},
		"maximum on another member": {nil, onOthers("EXPANDST(MAXIMUM)"), list{"critical expansion-failed APPSTR1/QMA1", "critical data-set-full APPSTR1/QMA1"}},
		"undated failure":           {nil, append(undated("CSQE218E"), message("2026147 20:00", "CSQE218E")...), list{"critical expansion-failed"}},
		"failed before and after":   {nil, slices.Concat(message("2026147 20:00", "CSQE218E"), message("2026148 01:10", "CSQE218E"), message("2026147 20:00", "CSQE218E"), message("2026140 20:00", "CSQE218E")), list{"critical expansion-failed"}},
		"failure repaired":          {nil, append(message("2026148 01:10", "CSQE218E"), change(definition, "DSEXPAND(DEFAULT)", "DSEXPAND(YES)")...), list{"warning expansion-failed"}},
		"off for the structure":     {nil, list{"DSEXPAND(YES)", "DSEXPAND(NO)"}, list{"critical data-set-full APPSTR1/QMA1"}},
		"off and filling":           {nil, slices.Concat(off, used("80"), noHistory), list{"warning data-set-capacity-low APPSTR1/QMA1"}},
		"off and growing":           {alter, append(used("50"), off...), list{"warning data-set-capacity-low APPSTR1/QMA1", "!" + enable}},
		"growing":                   {nil, used("50"), list{"info data-set-filling APPSTR1/QMA1"}},
		"was full":                  {nil, append(used("50"), message("2026148 01:10", "CSQE239I")...), list{"warning data-set-full APPSTR1/QMA1"}},
		"full, usage unknown":       {nil, append(message("2026148 01:10", "CSQE239I"), "_APPSTR1         19902    7292       7291       6634   91%\n", ""), list{"critical data-set-full APPSTR1/QMA1", "APPSTR1/QMA1 unknown"}},
		"few extents, no growth":    {nil, slices.Concat(extents("113"), used("50"), noHistory), list{"warning data-set-capacity-low APPSTR1/QMA1"}},
		"on, but no extents":        {nil, extents("119"), list{"critical data-set-full"}},
		"no count by volume":        {nil, append(extents("119")[:2], "EXTENT-NUMBER---------11", ""), list{"critical data-set-full"}},
		"another data class":        {map[string]any{"extent_constraint_removal_classes": list{"OTHER"}, "dynamic_volume_count": int64(59)}, nil, list{"extents_limit:255", "!extents_limit:7257"}},
		"maximum size":              {nil, at4GiB, list{"critical data-set-full APPSTR1/QMA1"}},
		"extents unknown":           {nil, list{"EXTENTS---------------11", ""}, list{"not-checked APPSTR1/QMA1"}},
		"stopped, usage unknown":    {nil, list{"QMA2   2 !QMA2    ACTIVE ", "QMA2   2 !QMA2    INACTIVE", "_APPSTR1          2865    2812       2811        955   34%\n", ""}, list{"info check-skipped APPSTR1/QMA2", "!not-checked"}},

		"not connected": {nil, change(connection, "STATUS(OPEN)", "STATUS(ALLOCFAIL)"), list{"warning data-set-unavailable APPSTR1/QMA1", "START SMDSCONN(QMA1) CFSTRUCT(APPSTR1)"}},
		"disabled":      {nil, change(status, "ENABLED", "DISABLED"), list{"warning data-set-unavailable APPSTR1/QMA2"}},
		"failed":        {nil, change(status, "ACTIVE", "FAILED"), list{"critical structure-failed APPSTR1/QMA2", "critical structure-failed CSQSYSAPPL/QMA2", "APPSTR1/QMA2 failed"}},
		"not enabled":   {nil, change(connection, "STATUS(OPEN)", "STATUS(NOTENABLED)"), list{"warning data-set-unavailable APPSTR1/QMA1"}},
		"error":         {nil, change(connection, "AVAIL(NORMAL)", "AVAIL(ERROR)"), list{"warning data-set-unavailable APPSTR1/QMA1"}},
		"stopped":       {nil, change(connection, "AVAIL(NORMAL)", "AVAIL(STOPPED)"), list{"warning data-set-unavailable APPSTR1/QMA1"}},
		"suspended":     {nil, change(status, "ENABLED", "SUSPENDED"), list{"critical structure-failed APPSTR1/QMA2"}},
		"offload rule":  {nil, list{"SIZEUSED(43)", "SIZEUSED(85)"}, list{"APPSTR1/ offload rule active it is 85% full: OFFLD2SZ(4K) OFFLD2TH(80)"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			plan, got := planText(t, edit(t, exampleText(t), test.edits...), test.settings), ""
			for _, f := range plan.Findings {
				got += fmt.Sprintln(f.Severity, f.Code, f.Object, f.Measurement, f.Message, f.Remedy)
			}
			for _, o := range plan.Objects {
				got += fmt.Sprintln(o.Name+"/"+o.Owner, o.Verdict, o.Reason, o.Attributes)
			}
			for _, a := range plan.Actions {
				got += fmt.Sprintln("planned", a.QueueManager, a.Command.Text)
			}
			for _, want := range test.want {
				if text, absent := strings.CutPrefix(want, "!"); strings.Contains(got, text) == absent {
					t.Errorf("want %q in\n%s", want, got)
				}
			}
		})
	}
}

func TestHeadroom(t *testing.T) {
	for _, test := range []struct {
		onVolumes         []int64 // extents; 0 is a candidate volume
		constraintRemoved bool
		volumes, wantLeft int64
	}{
		{[]int64{11}, false, 0, 112},
		{[]int64{11}, false, 4, 244},
		{[]int64{123}, false, 0, 0},
		{[]int64{123, 0}, false, 0, 123},
		{[]int64{20, 10}, false, 0, 113},
		{[]int64{123, 123, 4}, false, 0, 5},
		{[]int64{123, 123, 4}, true, 0, 119},
		{[]int64{123, 123, 4}, true, 59, 7007},
		{[]int64{123, 123, 54}, false, 59, 0},
	} {
		c := &idcams.Cluster{Extents: idcams.Number{Known: true}}
		for _, n := range test.onVolumes {
			c.Extents.Value += n
			c.Volumes = append(c.Volumes, idcams.ClusterVolume{Extents: idcams.Number{Value: n, Known: n > 0}})
		}
		if got := headroomOf(c, test.constraintRemoved, test.volumes); got.left != test.wantLeft || got.maxBytes != 4<<30 {
			t.Errorf("%+v: headroom %+v", test, got)
		}
	}
}

func TestForecast(t *testing.T) {
	cycle := func(h int) float64 { return 1000 + 100*math.Sin(float64(h)*math.Pi/12) }
	for name, test := range map[string]struct {
		hours int
		value func(hour int) float64
		want  float64 // a week after the last hour, within 2%; 0 if there is no forecast
	}{
		"too short":         {47, cycle, 0},
		"daily cycle":       {60, cycle, 1100},
		"cycle with growth": {72, func(h int) float64 { return cycle(h) + 10*float64(h) }, 3500},
		"draining":          {72, func(h int) float64 { return 1000 - 2*float64(h) }, 520},
		"a burst":           {72, func(h int) float64 { return 1000 + 5000*float64(h/70) }, 1000},
	} {
		var points []point
		for h := range test.hours + 1 {
			points = append(points, point{time.Unix(int64(h)*3600, 0), test.value(h)})
		}
		got := 0.0
		if line := forecast(points); line != nil {
			got = line[1].value
		}
		if math.Abs(got-test.want) > test.want/50 {
			t.Errorf("%s: forecast %.0f, want %.0f", name, got, test.want)
		}
	}
}
