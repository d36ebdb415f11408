package journal

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// Under each of the three bundled policies, the transcripts in examples/ must give the
// results that their comments and examples/README.md describe.
//
// In the verdicts, "AMQA000031-AMQA000035 delete" means that those five receivers are to
// be deleted. "defer" means that a receiver is not needed but its deletion is withheld,
// and "**********" stands for receivers that are missing from the chain and whose names
// are unknown.
func TestExamples(t *testing.T) {
	bundledRules := []recovery.RetentionRule{
		{Strategy: recovery.Conservative, MaxDeletes: 500, MaxPercent: 90},
		{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved, MaxDeletes: 500, MaxPercent: 90},
		{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved, MaxDeletes: 500},
	}
	tests := []struct {
		file         string
		wantCritical bool // whether a finding is critical, which makes mqhk exit with code 3
		// The verdicts and finding codes under each of bundledRules, in the same order.
		wantVerdicts [3]string
		wantCodes    [3]string
	}{
		{
			file: "orders.mqt",
			wantVerdicts: [3]string{
				"AMQA000031-AMQA000035 delete, AMQA000036 defer, AMQA000037-AMQA000044 keep",
				"AMQA000031-AMQA000035 delete, AMQA000036-AMQA000041 archive+delete, AMQA000042-AMQA000044 keep",
				"AMQA000031-AMQA000035 delete, AMQA000036-AMQA000043 archive+delete, AMQA000044 keep",
			},
			wantCodes: [3]string{
				"not-saved media-point-not-moving recovery-point-pinned",
				"media-point-not-moving recovery-point-pinned",
				"media-point-not-moving recovery-point-pinned",
			},
		},
		{
			file: "receivers-lost.mqt", wantCritical: true,
			wantVerdicts: [3]string{
				"********** lost, AMQA000040-AMQA000044 keep",
				"********** lost, AMQA000040-AMQA000044 keep",
				"********** lost, AMQA000040-AMQA000044 keep",
			},
			wantCodes: [3]string{
				"segment-missing media-point-not-moving",
				"segment-missing media-point-not-moving",
				"segment-missing media-point-not-moving",
			},
		},
		{
			file: "restored.mqt",
			wantVerdicts: [3]string{
				"AMQA000050-AMQA000051 delete, AMQA000052 defer, ********** keep, AMQA100052 defer, AMQA100053-AMQA100054 keep",
				"AMQA000050-AMQA000051 delete, AMQA000052 archive+delete, ********** keep, AMQA100052 delete, AMQA100053-AMQA100054 keep",
				"AMQA000050-AMQA000051 delete, AMQA000052 archive+delete, ********** keep, AMQA100052 delete, AMQA100053 archive+delete, AMQA100054 keep",
			},
			wantCodes: [3]string{"not-saved log-gap", "log-gap", "log-gap"},
		},
		{
			file: "clock-back.mqt",
			wantVerdicts: [3]string{
				"AMQA000070-AMQA000071 delete, AMQA000072-AMQA000075 keep",
				"AMQA000070-AMQA000071 delete, AMQA000072-AMQA000074 archive+delete, AMQA000075 keep",
				"AMQA000070-AMQA000071 delete, AMQA000072-AMQA000074 archive+delete, AMQA000075 keep",
			},
			wantCodes: [3]string{
				"recovery-point-uncertain recovery-point-uncertain recovery-point-uncertain",
				"recovery-point-uncertain recovery-point-uncertain recovery-point-uncertain",
				"recovery-point-uncertain recovery-point-uncertain recovery-point-uncertain",
			},
		},
	}
	for _, test := range tests {
		for i, rule := range bundledRules {
			t.Run(test.file+"/"+rule.Strategy.String(), func(t *testing.T) {
				plan := planFile(t, "../../../examples/"+test.file, rule)
				if got := plantest.VerdictsByName(plan); got != test.wantVerdicts[i] {
					t.Errorf("verdicts\n got %s\nwant %s", got, test.wantVerdicts[i])
				}
				if got := plantest.Codes(plan); got != test.wantCodes[i] {
					t.Errorf("findings\n got %s\nwant %s", got, test.wantCodes[i])
				}
				critical := false
				for _, f := range append(plan.Decision.Findings, plan.Findings...) {
					critical = critical || f.Severity == finding.Critical
					if t.Failed() {
						t.Logf("%s %s: %s", f.Severity, f.Code, f.Message)
					}
				}
				if critical != test.wantCritical {
					t.Errorf("critical is %v, want %v", critical, test.wantCritical)
				}
			})
		}
	}
}
