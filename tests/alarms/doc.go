// Package alarms tests that mqhk says "ok" only with evidence, and raises an alarm otherwise.
//
// TestFaults injects each fault of the simulator into a healthy site, and checks that
// a webhook hears of it after one scheduled run, and of its end within 70 minutes of the repair.
// In between, status, the dashboard and the notification must be short and begin with the
// remedy, whose command is entered as printed.
//
// To read the messages:
//
//	MQHK_INTEGRATION=1 go test ./tests/alarms -v -run Faults
package alarms
