// Package wire contains the messages generated from
// plugins/sdk/serve/proto/mqhk/plugin/v1/plugin.proto and converts them to and from the types
// of package plugins. It is shared by the host and package serve; plugin authors do not
// need it.
//
// The conversion is lossless, except that an empty slice becomes nil and a time zone
// becomes its UTC offset. An enum number that does not fit the Go type becomes a safe
// value: for example, the verdict keep, the state unknown or the severity critical.
package wire
