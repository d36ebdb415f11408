package record

import (
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// In 0.1.0, a plugin declared neither gauges nor recoverability: the agent looked for certain
// names. Records and plugins of that version are still read by those names, so nothing here may
// change. This is the only file of the agent that may name a plugin.

var (
	impliedMetrics = []sdk.Gauge{
		{Kind: "structure", Attribute: "backup_age_seconds", Unit: sdk.UnitAge, Metric: sdk.Metric{
			Name: "cf_backup", Label: "structure", StatusKey: "cf_backups", ResetBy: "BACKUP CFSTRUCT(",
			Help: "When the coupling facility structure was last backed up, as of the last run.",
		}},
		{Kind: "data-set", Attribute: "extents_left", Metric: sdk.Metric{
			Name: "smds_extents_left", Label: "structure", Lowest: true,
			Help: "Fewest extents that a shared message data set of the structure can still add.",
		}},
	}
	impliedOnZOS = append([]sdk.Gauge{
		{Kind: "structure", Attribute: "backup_age_seconds", Unit: sdk.UnitAge, Trend: sdk.Trend{Name: "backup-age", Title: "Backup age"}},
		{Kind: "data-set", Attribute: "used_percent", Unit: sdk.UnitPercent, Trend: sdk.Trend{Name: "smds-use", Title: "Fullest SMDS", Full: 100}},
		{Kind: "data-set", Attribute: "used_blocks", History: "smds-used"},
		{Kind: "data-set", Attribute: "extents", History: "smds-extents"},
	}, impliedMetrics...)
)

func (t Target) impliedGauges() []sdk.Gauge {
	if mq.Platform(t.Platform) == mq.ZOS {
		return impliedOnZOS
	}
	return impliedMetrics
}

func (t Target) impliedRecoverability() []sdk.Recoverability {
	if t.Plugin != "cfbackup" {
		return nil
	}
	if t.Error != "" && t.ReadBack == nil {
		return []sdk.Recoverability{sdk.RecoverabilityUnknown}
	}
	var answers []sdk.Recoverability
	for _, o := range t.Objects {
		if o.Kind == "recovery" {
			answers = append(answers, sdk.Recoverability(o.Verdict))
		}
	}
	return answers
}
