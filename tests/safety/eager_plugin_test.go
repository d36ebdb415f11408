package safety

import (
	"context"

	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// eagerPlugin is a correct third-party plugin that does not know that a target needs a recovery
// window. The test binary serves it when started as mqhk-plugin-eager.
type eagerPlugin struct{}

func (eagerPlugin) Describe() sdk.Description {
	d := journal.Plugin{}.Describe()
	d.Name = "eager"
	d.Version = "1.0.0"
	return d
}

func (eagerPlugin) Plan(ctx context.Context, r sdk.Request, h sdk.Host) (sdk.Plan, error) {
	r.Retention.LacksWindow = false
	r.Target.LacksWindow = false
	return journal.Plugin{}.Plan(ctx, r, h)
}
