package drivers

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// A segment name is converted to its platform's canonical form, or rejected with an error
// that contains wantErr.
func TestParseSegment(t *testing.T) {
	for _, test := range []struct {
		platform   mq.Platform
		text, want string
		wantErr    string
	}{
		{mq.Multiplatforms, "S9999998.LOG", "S9999998.LOG", ""},
		{mq.Multiplatforms, " s9999998.log ", "S9999998.LOG", ""},
		{mq.Multiplatforms, "S9999998", "S9999998.LOG", ""},
		{mq.Multiplatforms, "", "", ""},
		{mq.Multiplatforms, "105", "", "is not a log extent name"},
		{mq.Multiplatforms, "S999998", "", "is not a log extent name"},
		{mq.Multiplatforms, "S9999998.LFH", "", "is not a log extent name"},
		{mq.Multiplatforms, "LIB/S9999998.LOG", "", "is not a log extent name"},
		{mq.Multiplatforms, "AMQA000001", "", "is not a log extent name"},
		{mq.Multiplatforms, "R0000009", "", "kept for reuse"},
		{mq.IBMi, "qmorders/amqa000001", "QMORDERS/AMQA000001", ""},
		{mq.IBMi, "AMQA000001", "AMQA000001", ""},
		{mq.IBMi, "LIB/", "", "LIBRARY/RECEIVER"},
		{mq.IBMi, "105", "", "LIBRARY/RECEIVER"},
		{mq.IBMi, "S0000123.LOG", "", "LIBRARY/RECEIVER"},
		{mq.ZOS, "hlq.archlog.a0000001", "HLQ.ARCHLOG.A0000001", ""},
	} {
		got, err := platform.ParseOptionalSegment(For(mq.Target{Platform: test.platform}), test.text)
		if got != test.want || (err == nil) != (test.wantErr == "") || err != nil && !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s %q: got %q, %v; want %q, error %q", test.platform, test.text, got, err, test.want, test.wantErr)
		}
	}
}

// The argument of a restore is converted to canonical form. An empty want means that it
// is rejected.
func TestParseRange(t *testing.T) {
	for _, test := range []struct {
		platform   mq.Platform
		text, want string
	}{
		{mq.Multiplatforms, "s0000105", "S0000105.LOG"},
		{mq.Multiplatforms, "S0000105..S0000107.LOG", "S0000105.LOG..S0000107.LOG"},
		{mq.Multiplatforms, "S0000105@ab12", "S0000105.LOG@AB12"},
		{mq.Multiplatforms, "../../S0000105.LOG", ""},
		{mq.Multiplatforms, "R0000105.LOG", ""},
		{mq.IBMi, "amqa000001@2026-05-27T13:59:00", "AMQA000001@2026-05-27T13:59:00"},
	} {
		got, err := For(mq.Target{Platform: test.platform}).ParseRange(test.text)
		if got != test.want || (err == nil) != (test.want != "") {
			t.Errorf("ParseRange(%q) = %q, %v; want %q", test.text, got, err, test.want)
		}
	}
}

// A note is a fact that an operator or script records about a target, for example that a
// segment was saved. ResolveNote rejects a note whose segment or log position is missing
// or invalid for the platform.
func TestResolveNoteValidation(t *testing.T) {
	qm1 := mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	orders := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	qm01 := mq.Target{Name: "QM01", Platform: mq.ZOS}
	tests := []struct {
		target            mq.Target
		kind              string
		segment, position string
		wantErr           string
	}{
		{qm1, "replayed", "S0000123.LOG", "", ""},
		{qm1, "saved", "S9999999.LOG", "", ""},
		{qm1, agentstate.DataBackup, "S0000123.LOG", "", ""},
		{qm1, agentstate.DataBackup, "", "", ""}, // the extent defaults to the queue manager's oldest recovery point
		{qm1, agentstate.DataBackup, "", "<0:0:8:65136>", "names no extent"},
		{qm1, agentstate.PageSetBackup, "S0000123.LOG", "", "only z/OS"},
		{mq.Target{Platform: mq.ZOS, Group: true}, agentstate.Shipped, "A", "", "--member"},
		{qm1, "replayed", "", "", "names no extent"},
		{qm1, "replayed", "", "4711", "names no extent"},
		{qm1, agentstate.Shipped, "", "", "names no extent"},
		{qm1, "replayed", "S123.LOG", "", "is not a log extent name"},
		{qm1, "replayed", "QM1/S0000123.LOG", "", "is not a log extent name"},
		{qm1, "saved", "AMQA000001", "", "is not a log extent name"},
		{qm1, "saved", "AMQHLCTL.LFH", "", "is not a log extent name"},
		{qm1, "saved", "R0000123.LOG", "", "kept for reuse"},
		{orders, "saved", "QMORDERS/AMQA000001", "", ""},
		{orders, agentstate.DataBackup, "", "4711", "--segment"},
		{qm01, agentstate.PageSetBackup, "MQP.QM01.ARC1.A0000001", "", "names no RBA"},
		{qm01, agentstate.PageSetBackup, "", "yesterday", "--position"},
		{qm01, agentstate.PageSetBackup, "", "2FC0007000", "--position"},
		{qm01, agentstate.PageSetBackup, "", "0000002fc0007000", ""},
		{qm01, agentstate.PageSetBackup, "", "002FC0007000", ""},
		{qm01, "saved", "MQP.QM01.ARC1.A0000001", "", ""},
	}
	for _, test := range tests {
		request := platform.NoteRequest{Kind: test.kind, Segment: test.segment, Position: test.position}
		_, err := For(test.target).ResolveNote(t.Context(), fakeNoteSource{}, test.target, request)
		isInvalid := errors.As(err, new(*platform.InvalidNoteError))
		if (err == nil) != (test.wantErr == "") || err != nil && (!strings.Contains(err.Error(), test.wantErr) || !isInvalid) {
			t.Errorf("%s of %s, %q, %q: %v, want %q", test.kind, test.target, test.segment, test.position, err, test.wantErr)
		}
	}
}

// fakeNoteSource reports a queue manager with a restart point and a media recovery point.
type fakeNoteSource struct{ platform.NoteSource }

func (fakeNoteSource) Inventory(context.Context) (recovery.Inventory, error) {
	return recovery.Inventory{Required: []recovery.RequiredRange{{Kind: recovery.Restart, Name: "S0000002.LOG"}, {Kind: recovery.Media, Name: "S0000001.LOG"}}}, nil
}
