// Package alarmtest injects each fault of the simulator into a healthy site, and checks that
// a webhook hears of it after one scheduled run, and of its end after the repair.
// In between, status, the dashboard and the notification must be short and begin with the
// remedy, whose command is entered as printed.
//
// CI tests a sample of the faults. To test all and read the messages:
//
//	go test -tags integration ./cmd/mqhk/internal/cli/alarmtest -v -all
package alarmtest
