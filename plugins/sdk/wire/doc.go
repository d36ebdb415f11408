// Package wire defines the protocol between mqhk (the host) and a plugin, and implements
// the host's side of it. Package serve implements the plugin's side, so only the author of
// a plugin in another language needs to read on.
//
// # Starting and stopping
//
// The host starts a plugin with github.com/hashicorp/go-plugin. The plugin must:
//
//  1. Exit unless the environment has the cookie of [Handshake].
//  2. Listen on a Unix socket in the directory PLUGIN_UNIX_SOCKET_DIR, which the host removes
//     after connecting. On Windows, listen on a TCP port of 127.0.0.1.
//  3. Use mutual TLS. Trust only the client certificate in PLUGIN_CLIENT_CERT (PEM), and
//     create a self-signed certificate for "localhost", on curve P-256 or P-521.
//  4. Print "1|1|unix|PATH|grpc|CERTIFICATE" as the first line of standard output. The second
//     1 is [Version]. On Windows, "unix|PATH" is "tcp|127.0.0.1:PORT". CERTIFICATE is DER in
//     Base64 without padding.
//  5. Exit within 2 seconds of the gRPC call /plugin.GRPCController/Shutdown.
//  6. Exit at the end of standard input, which means that the host has exited.
//
// The host logs all other output. A line of JSON with "level" and "msg" keeps its level.
//
// # Calls
//
// Each call is one bidirectional stream of the gRPC method /mqhk.plugin.v1.Plugin/Call, and
// several may be open at once. A [Message] is one line of JSON, not a protocol buffer.
// Durations are in nanoseconds, and unknown keys are ignored.
//
//	the host starts with                    the plugin ends with
//	{"method":"Describe"}                   {"description":{...}}
//	{"method":"Check","request":{...}}      {"diagnostics":[...]}
//	{"method":"Plan","request":{...}}       {"plan":{...}}
//	{"method":"Confirm","action":{...}}     {"result":{...}}
//
// Any call may end with {"error":{...}} instead. Before that, the plugin may send
// {"progress":"..."} and {"query":{...}}. The host answers
// each query in order: with {"error":{...}}, or with {"at":TIME} followed in the
// same message by a newline and the system's unchanged output.
//
// # Ranges
//
// If the start of a Plan call has "accepts_ranges":true, the plugin may end with
// {"plan":{...},"ranges":{...}}. The plan then omits its segments, its verdicts and any of its
// deletes, which [Ranges] holds in a shorter form. This is optional, and matters only for a log
// of many thousand segments.
package wire
