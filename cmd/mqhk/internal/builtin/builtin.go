// Package builtin lists the plugins that are compiled into mqhk.
package builtin

import (
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/configbackup"
	"github.com/mqhk/mqhk/plugins/diagnostics"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/script"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
	"github.com/mqhk/mqhk/policies"
)

// Plugins returns the built-in plugins, which report the given version. The default allow
// list of each plugin holds exactly the actions that the plugin can plan.
//
// Built-in plugins run as child processes like any other plugin: mqhk starts its own
// executable.
func Plugins(version string) service.Builtins {
	return service.Builtins{
		journal.Name: {
			Plugin: journal.Plugin{Version: version},
			// CHGJRN attaches a new receiver, and RCDMQMIMG records media images in it.
			Allow: append(policies.Commands("CHGJRN", "RCDMQMIMG"), policies.Actions(policies.AllowArchive, policies.AllowDelete)...),
		},
		archive.Name: {
			Plugin: archive.Plugin{Version: version},
			Allow: append(policies.Commands("RCDMQIMG"),
				policies.Actions(policies.AllowArchive, policies.AllowMarkArchived, policies.AllowDelete)...),
		},
		diagnostics.Name: {
			Plugin: diagnostics.Plugin{Version: version},
			Allow:  policies.Actions(policies.AllowDeleteFile, policies.AllowSaveDocument),
		},
		configbackup.Name: {
			Plugin: configbackup.Plugin{Version: version},
			Allow:  policies.Actions(policies.AllowSaveDocument),
		},
		cfbackup.Name: {
			Plugin: cfbackup.Plugin{Version: version},
			// ARCHIVE LOG is used only by tasks that prepare backups and archive logs for
			// disaster recovery.
			Allow: policies.Commands("BACKUP CFSTRUCT", "ARCHIVE LOG"),
		},
		script.Name: {Plugin: script.Plugin{Version: version}}, // each task allows what its script proposes
		smdsexpand.Name: {
			Plugin: smdsexpand.Plugin{Version: version},
			// ALTER SMDS changes the buffer count (DSBUFS) and the expansion setting
			// (DSEXPAND) of a shared message data set, if the task's settings ask for
			// that.
			Allow: policies.Commands("ALTER SMDS"),
		},
	}
}
