// Package tolerancetest tests the built-in plugins with responses that have another layout
// or cannot be read.
package tolerancetest
