// Package alarmtest injects each fault of the simulator into a healthy site, and checks that
// a webhook hears of it after one scheduled run, and of its end after the repair.
//
// CI tests a sample of the faults. To test all and read the messages:
//
//	go test -tags integration ./cmd/mqhk/internal/cli/alarmtest -v -all
package alarmtest
