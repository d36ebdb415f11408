package harness

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// tidyPlugin is a minimal, well-behaved third-party plugin that plans one alert. The test
// binary serves it when started as mqhk-plugin-tidy.
type tidyPlugin struct{}

func (tidyPlugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "tidy", Version: "1.0.0", Doc: "Alerts an operator to old files.", Actions: []sdk.Kind{sdk.KindAlert},
		Schema: schema.Schema{Doc: "Settings of the alert.", Fields: []schema.Field{
			{Name: "older", Doc: "Minimum age of the files to report.", Kind: schema.Duration, Required: true, Min: int64(time.Hour), Max: int64(365 * 24 * time.Hour)},
		}},
	}
}

func (tidyPlugin) Plan(_ context.Context, r sdk.Request, _ sdk.Host) (sdk.Plan, error) {
	return sdk.Plan{Actions: []sdk.Action{{
		ID: "tell", QueueManager: r.Target.Name, Kind: sdk.KindAlert, Object: "files",
		Reason: "files older than " + r.Config.Duration("older").String(),
	}}}, nil
}
