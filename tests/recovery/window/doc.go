// Package window tests the recovery window as a property, through the command line.
//
// A site has one target, a random workload, and a backup job that never tells mqhk. Between the
// runs, the operator records images, prunes, and changes the strategy, the use of the store and
// the window. The operator also gives backups up, and may take that back. Runs are missed, ledgers
// and policy files are lost, and the target's clock jumps. A second host takes over and hands back,
// with the same ledger or its own, and perhaps with another window. Each site ends with a time
// without such events.
//
// After each run, the test checks that:
//
//  1. a backup rolls forward to exactly the committed messages, if the report calls it usable, or
//     if it was not given up and has never been outside both the stated window and its promise.
//     This is tried in a copy of the site: with the oldest such backup and a random one, and at
//     the end with all;
//  2. the reported window is the whole window, or reaches back to the first run after the last
//     failover, lost ledger, give-up or change of the window, and says when it will be whole;
//  3. no alarm is about the window or about missing log.
//
// At the end, it also checks that:
//
//  4. all promises run out, the recovery points still move, and neither the system nor the store has
//     log from before the points of the last run before the last window. The store, and z/OS, may be one run behind.
//
// Messages and recovery points come from the simulator, and segments from the file system. The
// package must not import mqhk's observers or its retention rule.
//
// The agent's clock is the estate's, so it never jumps. The target's clock does not jump on z/OS,
// which has no such fault, or back on IBM i; see docs/limits.md.
//
// A site whose zone has daylight saving time lives through its beginning or its end.
// TestClockChanges has hourly runs in both nights.
//
// In TestBackupsStop, the backup job reports its successes, and then stops for longer than the window.
//
// TestStaleHost has two hosts with one PostgreSQL ledger and different configurations.
//
// A site depends only on its number and MQHK_SEED. A failure prints its commands.
//
//	MQHK_INTEGRATION=1 go test ./tests/recovery/window                             # a fixed sample
//	MQHK_INTEGRATION=1 go test ./tests/recovery/window -v -timeout 2h -sites 1-100 # of each kind
//	MQHK_INTEGRATION=1 go test ./tests/recovery/window -run RandomSites/ibmi -sites 17-17 -keep /tmp/site
package window
