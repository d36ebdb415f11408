// Package wire contains the messages generated from
// plugins/sdk/serve/proto/mqhk/plugin/v1/plugin.proto and converts them to and from the types
// of package sdk. It is shared by the host and package serve; plugin authors do not
// need it.
//
// Plans and actions travel as JSON, so an invalid UTF-8 byte in them becomes U+FFFD.
package wire
