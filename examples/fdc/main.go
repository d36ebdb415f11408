// Mqhk-plugin-fdc is an example of a plugin that performs its own actions. It removes old
// failure reports (FDC files, for "first failure data capture"), traces and copies of
// error logs on Multiplatforms.
//
// The host (mqhk) cannot delete such files, so the plan contains custom actions that the
// plugin's Perform executes. The deletion guard does not check custom actions, so the
// plugin must be safe by itself: [rule] selects the files, [reportDirs] limits the
// directories, and [remove] rechecks each file before unlinking it.
package main

import "github.com/mqhk/mqhk/plugins/sdk/serve"

func main() { serve.Plugin(plugin{}) }
