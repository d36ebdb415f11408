// Package sandbox attacks the sandbox through the command line, with a hostile plugin in Go and a
// hostile script. Each attack aims at a fixture that the test has made, and must succeed when the
// sandbox is off. Ordinary scripts must work in the sandbox.
//
// The tests run as the current user. If that is root, they also run as nobody. Each runs with the
// kernel's version of Landlock and with version 1, that of Linux 5.13.
package sandbox
