//go:build !race || !linux

package fastexit

// rawExit does nothing in this build, so [Exit] uses os.Exit. See race_linux.go.
func rawExit(int) {}
