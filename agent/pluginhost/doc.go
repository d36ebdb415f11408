// Package pluginhost starts plugins, calls them, limits their resources and stops them.
// In this package, the host is the mqhk process that starts a plugin as its child
// process.
//
// Plugins are untrusted. Each gets its own process group, socket directory, filtered
// environment and TLS certificate. Every call has a deadline, and the size of all output,
// messages and queries is limited. A plugin exits when the host does, and cannot block
// the host: [Process.Stop] returns shortly after the stop timeout in every case.
//
// Built-in plugins run the same way; see [SelfExec].
package pluginhost
