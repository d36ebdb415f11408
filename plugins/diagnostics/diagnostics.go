// Package diagnostics implements the plugin that deletes old first failure data capture (FDC)
// and trace files, and reports the queues that fill the data disk.
//
// A probe is the place in MQ's code that detected a failure. An FDC file has a record for each
// failure of one process, and so can have many probes. The first file of each probe is never
// deleted, so the directory itself shows which probes are known.
//
// Any user can write to these directories, and can forge all of a file except its owner. So a
// file never decides what happens to the files of another owner.
package diagnostics

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Name is the plugin's name in policies, and the name of the document that it saves.
const Name = "diagnostics"

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// Plugin is the diagnostics plugin. The zero value is ready to use.
type Plugin struct{ Version string }

// Describe implements [sdk.Plugin].
func (p Plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Deletes old FDC and trace files, and reports new failures and the queues that fill the data disk.",
		Platforms: []mq.Platform{mq.IBMi, mq.Multiplatforms},
		Languages: []mq.Language{mq.MQSC, mq.CTL, mq.File, mq.LogDir, mq.Heads},
		Actions:   []sdk.Kind{sdk.KindDeleteFile, sdk.KindSaveDocument},
		Schema: schema.Schema{
			Doc: "How long diagnostic files stay on the target after their last change.",
			Fields: []schema.Field{
				{Name: "fdc_age", Kind: schema.Duration, Default: 60 * day, Min: int64(usualPeriod), Max: int64(10 * year),
					Doc: "Age at which an FDC file is deleted. The first file of each probe ID is always kept."},
				{Name: "trace_age", Kind: schema.Duration, Default: 14 * day, Min: int64(day), Max: int64(10 * year),
					Doc: "Age at which a trace file is deleted."},
				{Name: "save_limit", Kind: schema.Size, Default: int64(1 << 30), Min: 1 << 20, Max: maxFileBytes,
					Doc: "How much of each directory one run saves in the store. The rest waits for later runs, and a larger file is kept."},
			},
		},
	}
}

type planner struct {
	sdk.Request
	sdk.Plan
	host      sdk.Host
	readUntil time.Time // no FDC file is opened after this
}

// Plan implements [sdk.Plugin]. What cannot be read is a warning, and the rest goes ahead.
func (Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	p := &planner{Request: request, host: host, readUntil: time.Now().Add(maxReadTime)}
	for _, dir := range request.Directories {
		host.Progress("reading " + dir.Path)
		if err := p.planDirectory(ctx, dir.Path); err != nil {
			p.report(finding.New(finding.NotChecked, "%s was not cleaned: %v", dir.Path, err).About(dir.Path).WithRemedy(accessRemedy))
		}
	}
	host.Progress("reading the queues of " + request.Target.Name)
	if err := p.checkQueues(ctx); err != nil && !p.isStandby(ctx) {
		p.report(finding.New(finding.NotChecked, "not all queues were checked for their use of the disk: %v", err).
			WithRemedy("Check the connection, and the authority to display the queue manager and all queues."))
	}
	return p.Plan, ctx.Err()
}

// isStandby asks dspmq, because runmqsc can fail in any way on a host without the data.
func (p *planner) isStandby(ctx context.Context) bool {
	if p.Target.Platform != mq.Multiplatforms {
		return false
	}
	state, _ := multi.ReadHost(ctx, p.host, p.Target)
	return state == multi.HostElsewhere
}

func (p *planner) report(f finding.Finding) {
	f = f.For(p.Target.Name)
	p.Findings = append(p.Findings, f)
}
