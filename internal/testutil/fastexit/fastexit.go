// Package fastexit ends a test's child process without the one-second delay that the race
// detector adds at exit. Tests start hundreds of such processes.
package fastexit

import "os"

// Exit ends the process with the given status.
func Exit(status int) {
	rawExit(status)
	os.Exit(status)
}
