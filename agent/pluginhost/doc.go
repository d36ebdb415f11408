// Package pluginhost starts plugins, calls them, limits their resources and stops them.
//
// Plugins are untrusted. Each gets its own process group, socket directory, filtered
// environment and TLS certificate. Every call has a deadline, and the size of all output,
// messages and queries is limited. A plugin exits when the host does, and cannot block
// it: [Process.Stop] returns shortly after the stop timeout in every case.
//
// Built-in plugins run the same way; see [SelfExec].
package pluginhost
