// Package fastexit ends a test's helper process without a wait.
//
// A program that was built with the race detector sleeps for a second before it
// ends, for reports that may still come. Helper processes run by the hundred, and
// what they run has tests of its own under the detector.
package fastexit

import "os"

// With ends the process with an exit status.
func With(status int) {
	atOnce(status)
	os.Exit(status)
}
