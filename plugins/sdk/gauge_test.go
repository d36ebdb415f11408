package sdk_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func TestValidateGauges(t *testing.T) {
	valid := sdk.Gauge{
		Kind: "queue", Attribute: "depth", History: "queue-depth",
		Metric: sdk.Metric{Name: "queue_depth", Label: "queue"}, Trend: sdk.Trend{Name: "depth", Title: "Depth"},
	}
	if err := sdk.ValidateGauges([]sdk.Gauge{valid}); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*sdk.Gauge){
		"no attribute":          func(g *sdk.Gauge) { g.Attribute = "" },
		"unknown unit":          func(g *sdk.Gauge) { g.Unit = "furlongs" },
		"long help":             func(g *sdk.Gauge) { g.Metric.Help = strings.Repeat("x", 201) },
		"invalid metric":        func(g *sdk.Gauge) { g.Metric.Name = "queue depth" },
		"repeated label":        func(g *sdk.Gauge) { g.Metric.Label = "target" },
		"no title":              func(g *sdk.Gauge) { g.Trend.Title = "" },
		"forged trend":          func(g *sdk.Gauge) { g.History = "trend-disk-used" },
		"forged backup point":   func(g *sdk.Gauge) { g.History = agentstate.BackupPointKind },
		"forged promise":        func(g *sdk.Gauge) { g.History = agentstate.PromisedPointKind },
		"forged age of segment": func(g *sdk.Gauge) { g.History = "unneeded" },
		"forged recovery point": func(g *sdk.Gauge) { g.History = "unit-of-work" },
	} {
		g := valid
		change(&g)
		if sdk.ValidateGauges([]sdk.Gauge{valid, g}) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
