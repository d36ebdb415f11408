package cli

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// A hold and a note take the same names, and refuse what can be none: it would
// keep nothing, or everything.
func TestSegmentOf(t *testing.T) {
	for _, test := range []struct {
		platform   mq.Platform
		text, want string
		refused    string
	}{
		{mq.Multiplatforms, "S9999998.LOG", "S9999998.LOG", ""},
		{mq.Multiplatforms, " s9999998.log ", "S9999998.LOG", ""},
		{mq.Multiplatforms, "S9999998", "S9999998.LOG", ""},
		{mq.Multiplatforms, "", "", ""},
		{mq.Multiplatforms, "105", "", "is no name of a log extent"},
		{mq.Multiplatforms, "S999998", "", "is no name of a log extent"},
		{mq.Multiplatforms, "S9999998.LFH", "", "is no name of a log extent"},
		{mq.Multiplatforms, "LIB/S9999998.LOG", "", "is no name of a log extent"},
		{mq.Multiplatforms, "AMQA000001", "", "is no name of a log extent"},
		{mq.Multiplatforms, "R0000009", "", "kept for reuse"},
		{mq.IBMi, "qmorders/amqa000001", "QMORDERS/AMQA000001", ""},
		{mq.IBMi, "AMQA000001", "AMQA000001", ""},
		{mq.IBMi, "LIB/", "", "LIBRARY/RECEIVER"},
		{mq.IBMi, "105", "", "LIBRARY/RECEIVER"},
		{mq.IBMi, "S0000123.LOG", "", "LIBRARY/RECEIVER"},
		{mq.ZOS, "hlq.archlog.a0000001", "HLQ.ARCHLOG.A0000001", ""},
	} {
		got, err := segmentOf(mq.Target{Name: "QM1", Platform: test.platform}, test.text)
		if got != test.want || (err == nil) != (test.refused == "") || err != nil && !strings.Contains(err.Error(), test.refused) {
			t.Errorf("%s %q: %q, %v", test.platform, test.text, got, err)
		}
	}
}

// Names and ranges that are to be restored are read likewise.
func TestExtentsOf(t *testing.T) {
	for _, test := range []struct {
		platform   mq.Platform
		text, want string
	}{
		{mq.Multiplatforms, "s0000105", "S0000105.LOG"},
		{mq.Multiplatforms, "S0000105..S0000107.LOG", "S0000105.LOG..S0000107.LOG"},
		{mq.Multiplatforms, "../../S0000105.LOG", ""},
		{mq.Multiplatforms, "R0000105.LOG", ""},
		{mq.IBMi, "amqa000001@2026-05-27T13:59:00", "AMQA000001@2026-05-27T13:59:00"},
	} {
		list, err := extentsOf(mq.Target{Name: "QM1", Platform: test.platform}, []string{test.text})
		if got := strings.Join(list, " "); got != test.want || (err == nil) != (test.want != "") {
			t.Errorf("%q: %q, %v", test.text, got, err)
		}
	}
}
