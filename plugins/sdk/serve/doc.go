// Package serve runs a plugin. A plugin's main function calls [Plugin]:
//
//	func main() { serve.Plugin(myPlugin{}) }
//
// The host, which is the mqhk process that starts the plugin, calls it over gRPC through
// github.com/hashicorp/go-plugin, on a socket in a private directory with mutual TLS. The
// plugin exits when the host does. A panic in a call becomes that call's error, so other
// targets are not affected, but a panic in a goroutine that the plugin started ends the
// process. Log records and standard error are forwarded to the host.
//
// The process runs as the user of the host and inherits only the environment variables
// for the search path, home directory, user, locale, time zone and temporary directory.
// On Linux it runs from an in-memory copy of the locked file, so [os.Executable] does not
// lead to the installation directory; a plugin that starts itself uses /proc/self/exe.
// Child processes are killed when the plugin stops; docs/limits.md has the exceptions.
//
// The protocol is defined in proto/mqhk/plugin/v1/plugin.proto. Plugin authors need only
// [Plugin] and its options; the rest is exported for the host and the test packages.
package serve

//go:generate go tool -modfile=../../../tools/proto/go.mod buf generate
