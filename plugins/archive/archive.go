// Package archive implements the plugin that archives and prunes log extents on
// Multiplatforms and archive logs on z/OS.
//
// The plugin only plans; the agent performs the actions. This package describes the
// plugin and dispatches by platform to internal/extents and internal/archivelogs, which
// turn the verdicts of core/recovery into ordered actions and findings.
package archive

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/archive/internal/archivelogs"
	"github.com/mqhk/mqhk/plugins/archive/internal/extents"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Name is the plugin's name in policies.
const Name = "archive"

// Plugin is the archive plugin. The zero value is ready to use.
type Plugin struct{ Version string }

var (
	_ sdk.Plugin    = Plugin{}
	_ sdk.Confirmer = Plugin{}
)

// Describe implements [sdk.Plugin].
func (p Plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:    Name,
		Version: p.Version,
		Doc: "Archives and deletes log extents on Multiplatforms, and archive logs of " +
			"z/OS queue-sharing groups, that are no longer needed for recovery.",
		Platforms: []mq.Platform{mq.Multiplatforms, mq.ZOS},
		Languages: []mq.Language{
			mq.MQSC, mq.CTL, mq.File, mq.LogDir, mq.Zeroed, mq.Space, mq.Store, mq.Hold, mq.Note, mq.History,
			mq.Job, mq.IDCAMS, mq.DB2, mq.Syslog, // z/OS
		},
		Actions: []sdk.Kind{sdk.KindCommand, sdk.KindArchive, sdk.KindMarkArchived, sdk.KindDelete},
		Schema: schema.Schema{
			Doc:    "Thresholds for findings, and recording of media images; these do not change which extents are retained. Settings marked z/OS apply only to z/OS, all others only to Multiplatforms.",
			Fields: slices.Concat(extents.Fields(), archivelogs.Fields()),
		},
	}
}

// Plan reads the target's log and plans which extents or archive logs to archive and
// delete.
func (p Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	if request.Target.Platform == mq.ZOS {
		return archivelogs.Plan(ctx, request, host)
	}
	return extents.Plan(ctx, request, host)
}

// Confirm reports whether the media images planned by [Plugin.Plan] have been recorded.
// Recording them is the plugin's only command action; Confirm returns an error for any
// other action.
func (p Plugin) Confirm(ctx context.Context, action sdk.Action, host sdk.Host) (sdk.Result, error) {
	return extents.Confirm(ctx, action, host)
}
