// Package jobtest runs the z/OS collector's batch jobs in tests. It parses them with
// package jes and fakes the few programs that they call. The fakes print a
// queue-sharing group's responses as the real programs do: with their messages, page
// headings, carriage control characters and record padding.
//
// It is not an emulator, and has not been checked against a real system.
package jobtest
