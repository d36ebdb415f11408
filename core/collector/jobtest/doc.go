// Package jobtest runs the z/OS collector's jobs in tests. It parses their JCL strictly
// and fakes the few programs that they call, printing a queue-sharing group's responses
// with CSQUTIL's messages, page headings, carriage control characters and record padding.
//
// It is not an emulator, and has not been checked against a real system.
package jobtest
