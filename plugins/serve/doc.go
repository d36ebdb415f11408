// Package serve runs a plugin. A plugin's main function calls [Plugin]:
//
//	func main() { serve.Plugin(myPlugin{}) }
//
// The host, which is the mqhk process that starts the plugin, calls it over gRPC through
// github.com/hashicorp/go-plugin, on a socket in a private directory with mutual TLS. The
// plugin exits when the host does. A panic in a call becomes that call's error, so other
// targets are not affected. Log records are forwarded to the host.
//
// The protocol is defined in proto/mqhk/plugin/v1/plugin.proto. Plugin authors need only
// [Plugin] and its options; the rest is exported for the host and the test packages.
package serve

//go:generate go tool -modfile=../../tools/proto/go.mod buf generate
