// Package wire contains the messages generated from
// plugins/serve/proto/mqhk/plugin/v1/plugin.proto and converts them to and from the types
// of package plugins. It is shared by the host and package serve; plugin authors do not
// need it.
//
// The conversion is lossless, except that an empty slice becomes nil and a time zone
// becomes its offset. An enum number that does not fit the Go type becomes the zero
// value, which is the safe one: keep, unknown or no strategy.
package wire
