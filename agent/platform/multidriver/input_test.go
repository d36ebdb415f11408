package multidriver

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// backupStart returns the oldest extent that a backup of the queue manager's data needs:
// the older of the restart point (RECLOG) and the media recovery point (MEDIALOG). Both
// must be known from the queue manager's status.
func TestBackupStart(t *testing.T) {
	required := func(kind recovery.RangeKind, name string) recovery.RequiredRange {
		return recovery.RequiredRange{Kind: kind, Name: name}
	}
	restart := func(name string) recovery.RequiredRange { return required(recovery.Restart, name) }
	media := func(name string) recovery.RequiredRange { return required(recovery.Media, name) }
	tests := []struct {
		name                      string
		required                  []recovery.RequiredRange
		wantSegment, wantPosition string
		wantErr                   string
	}{
		{name: "media recovery point is older", required: []recovery.RequiredRange{restart("S0000112.LOG"), media("S0000104.LOG")},
			wantSegment: "S0000104.LOG", wantPosition: "RECLOG=S0000112.LOG MEDIALOG=S0000104.LOG"},
		{name: "restart point is older", required: []recovery.RequiredRange{media("S0000120.LOG"), restart("S0000112.LOG")},
			wantSegment: "S0000112.LOG", wantPosition: "RECLOG=S0000112.LOG MEDIALOG=S0000120.LOG"},
		{name: "extent numbers wrap", required: []recovery.RequiredRange{restart("S0000001.LOG"), media("S9999998.LOG")},
			wantSegment: "S9999998.LOG", wantPosition: "RECLOG=S0000001.LOG MEDIALOG=S9999998.LOG"},
		{name: "same extent", required: []recovery.RequiredRange{restart("S0000007.LOG"), media("S0000007.LOG")},
			wantSegment: "S0000007.LOG", wantPosition: "RECLOG=S0000007.LOG MEDIALOG=S0000007.LOG"},
		{name: "several media recovery points", required: []recovery.RequiredRange{restart("S0000112.LOG"), media("S0000110.LOG"), media("S0000104.LOG"), media("S0000109.LOG")},
			wantSegment: "S0000104.LOG", wantPosition: "RECLOG=S0000112.LOG MEDIALOG=S0000104.LOG"},
		{name: "no media recovery point", required: []recovery.RequiredRange{restart("S0000128.LOG")}, wantErr: "not both known; QM1: no response"},
		{name: "no restart point", required: []recovery.RequiredRange{media("S0000128.LOG"), required(recovery.Hold, "S0000001.LOG")}, wantErr: "not both known"},
		{name: "unnamed restart point", required: []recovery.RequiredRange{restart(""), media("S0000128.LOG")}, wantErr: "not both known"},
		{name: "point from the error log", required: []recovery.RequiredRange{{Kind: recovery.Restart, Name: "S0000112.LOG", Source: "AMQ7467I", FromErrorLog: true}, media("S0000104.LOG")},
			wantErr: "only the error log reports S0000112.LOG (AMQ7467I)"},
		{name: "restart point is an extent kept for reuse", required: []recovery.RequiredRange{restart("R0000112.LOG"), media("S0000104.LOG")}, wantErr: "not both known"},
	}
	for _, test := range tests {
		// An error must quote the critical finding, but not the warning.
		inventory := recovery.Inventory{Required: test.required, Findings: []finding.Finding{
			finding.New(finding.NoResponse, "QM1: no response"), {Severity: finding.Warning, Message: "a warning"}}}
		segment, position, err := backupStart(inventory)
		if test.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), test.wantErr) || strings.Contains(err.Error(), "a warning") {
				t.Errorf("%s: %v, want %q", test.name, err, test.wantErr)
			}
			continue
		}
		if err != nil || segment != test.wantSegment || position != test.wantPosition {
			t.Errorf("%s: got %s, %q, %v; want %s, %q", test.name, segment, position, err, test.wantSegment, test.wantPosition)
		}
	}
}
