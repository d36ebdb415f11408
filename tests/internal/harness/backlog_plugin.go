package harness

import (
	"context"
	"encoding/csv"
	"fmt"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// backlogPlugin is a third-party plugin that measures MAXDEPTH of the queue BACKLOG. The test
// binary serves it when started as mqhk-plugin-backlog.
type backlogPlugin struct{}

func (backlogPlugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "backlog", Version: "1.0.0", Doc: "Measures a queue.", BacksUp: true,
		Platforms: []mq.Platform{mq.Multiplatforms}, Languages: []mq.Language{mq.MQSC, mq.History},
		Schema: schema.Schema{Fields: []schema.Field{{Name: "recoverable", Doc: "The verdict.", Kind: schema.String, Required: true}}},
	}
}

func (backlogPlugin) Plan(ctx context.Context, r sdk.Request, host sdk.Host) (sdk.Plan, error) {
	response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: r.Target.Name, Text: "DISPLAY QLOCAL(BACKLOG) MAXDEPTH"})
	if err != nil {
		return sdk.Plan{}, err
	}
	limit := regexp.MustCompile(`MAXDEPTH\((\d+)\)`).FindSubmatch(response.Body)
	if limit == nil {
		return sdk.Plan{}, fmt.Errorf("no MAXDEPTH in %q", response.Body)
	}
	earlier, err := earlierLimits(ctx, host, r.Target)
	if err != nil {
		return sdk.Plan{}, err
	}
	return sdk.Plan{
		Objects: []sdk.Object{{
			Kind: "queue", Name: "BACKLOG", Attributes: map[string]string{"limit": string(limit[1])},
			Verdict: "measured", Reason: "earlier limits: " + strings.Join(earlier, " "),
			Recoverable: sdk.Recoverability(r.Config.String("recoverable")),
		}},
		Gauges: []sdk.Gauge{{
			Kind: "queue", Attribute: "limit", History: "queue-limit",
			Metric: sdk.Metric{Name: "queue_limit", Label: "queue", Help: "Largest depth that the queue allows."},
			Trend:  sdk.Trend{Name: "queue-limit", Title: "Limit", Full: 1000},
		}, {
			Kind: "queue", Attribute: "limit", // with names that belong to the agent
			Metric: sdk.Metric{Name: "targets", Label: "queue"},
			Trend:  sdk.Trend{Name: "disk-used", Title: "Forged"},
		}},
	}, nil
}

func earlierLimits(ctx context.Context, host sdk.Host, target mq.Target) ([]string, error) {
	text := mq.SamplesQuery(mq.Selection{Kind: "queue-limit", Selector: mq.SelectAll})
	response, err := host.Query(ctx, mq.Query{Language: mq.History, QueueManager: target.Name, Text: text})
	if err != nil {
		return nil, err
	}
	rows, err := csv.NewReader(strings.NewReader(string(response.Body))).ReadAll()
	if err != nil {
		return nil, err
	}
	const valueColumn = 4
	var limits []string
	for _, row := range rows[1:] {
		limits = append(limits, row[valueColumn])
	}
	return limits, nil
}
