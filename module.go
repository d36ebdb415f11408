// Package mqhk embeds this module's go.mod and go.sum. The command "mqhk plugin new"
// copies their dependency versions into a new plugin, so that the plugin builds from the
// same module cache as mqhk.
package mqhk

import _ "embed" // for go:embed

// GoMod is the module's go.mod.
//
//go:embed go.mod
var GoMod []byte

// GoSum is the module's go.sum.
//
//go:embed go.sum
var GoSum []byte
