// Package sequences tests whole sites through the command line, with random sequences of
// steps. What is committed, and what is on the system, comes from the simulator.
//
// # A failover pair
//
// TestRandomSequences has a failover pair with one queue manager, a second site that shares
// its store, and a careless operator. It ends each sequence with a disaster, and checks that:
//
//  1. if the last report said "recoverable" and no damage was injected after it, then
//     docs/will-not-start.md returns exactly the committed messages;
//  2. nothing that a hold or a note covers is gone;
//  3. a recovery that fails was announced by a critical finding.
//
// Unless a copy was damaged or the disk filled, every recovery must succeed, whatever
// was reported.
//
// A failure prints its steps and its command lines. To play the steps again:
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -run TestReplay/ibmi -steps 'work backup images apply'
//
// # An operator who edits the configuration
//
// TestOperatorSequences has one host with two targets, on each of the three platforms. The
// operator changes policies, stores and keys, damages their files, stops queue managers,
// damages queues, fills disks and repairs all this. Cron, the agent or nothing runs in between.
// After each step, the test checks for each target that:
//
//  1. if its status is ok, then it is in the configuration, has a policy, is running and has
//     a disk below 95%; and in a copy of the site, docs/will-not-start.md recovers it from
//     a crash and from a damaged queue or, on z/OS, a failed structure;
//  2. no segment is gone that a policy in mode apply keeps, and nothing has changed if no
//     such policy could run;
//  3. if nothing is wrong, and each policy has run since something last was, it is ok;
//  4. if it has no fault, it is ok after 30 minutes of the agent, or after 70 if it had not
//     been healthy for three hours;
//  5. once status has reported a stop, a full disk, a damaged object or lost log, it has a
//     code for that fault for as long as the fault lasts.
//
// The status command queries no target, so check 1 allows these delays:
//
//	a change to the configuration or the keys   none
//	a stopped queue manager, a full disk        the next run, or five minutes of the agent,
//	                                            also in a blackout
//	a stopped stand-alone z/OS queue manager    the next run, or 30 minutes of the agent
//	a missing store, copy or archive log        the next run
//	a copy with damaged content                 the first run after seven days
//	neither cron nor the agent runs             26 hours
//
// A run of a bundled policy counts as a policy for 26 hours. On z/OS, the disk is the active
// logs. The recovery is repeated only when a segment has been deleted, or the store or its
// configuration has changed. Commands run in the test's process, but each reads the
// configuration and the keys again.
//
// Check 4 accepts a finding only if:
//
//   - no task that can check it has a schedule: the target has none, the finding may depend
//     on the settings of a task without one, or it needs a cfbackup task that has none;
//   - it has needs_apply, and no make-up run is allowed: the agent has scheduled no apply in
//     the last six hours, or there is a blackout.
//
// Each sequence ends with a repair and the agent. Only if an alarm may stay does cron follow,
// for check 3.
//
// Check 5 does not apply while status refuses the configuration, or to a target that is retired
// or has no policy. That releases its findings on purpose.
//
// With -v, the test logs how often each check applied. A sequence depends only on its
// number and MQHK_SEED. To play a range, or the steps that a failure prints:
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -timeout 1h -parallel 3 -run OperatorSequences -sequences 1-1000
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -run OperatorReplay/zos -steps 'stop:1 agent:6m'
//
// # A limited disk
//
// TestSpaceOfRandomSites has one to three queue managers on one disk, with any workload, policy,
// LogManagement, notes, holds and store size, under cron or the agent.
// It first plays the site with an operator who
// deletes and records images by hand, and measures the space that this needs. It then gives mqhk
// a disk of 0.7 to 1.6 times that size, and checks that:
//
//  1. no action fails, and no apply fills the disk or the store;
//  2. the disk never fills if it has 1.25 times the operator's size, plus 3 MiB for each
//     queue manager, unless status has reported a full store;
//  3. if a smaller disk fills, status has warned before the period in which it did: of the
//     disk, of skipped images, or of the unit of work that keeps the log. A period is the time
//     between two runs of cron, or half an hour with the agent.
//
// To play a range of sites:
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -timeout 2h -run SpaceOfRandomSites -sites 1-60
//
// # Applications beside media images
//
// TestHarmOfRandomSites has one queue manager with units of work from a second to an hour long, a
// deep queue, a small or default log, and perhaps a hold and a stop at night. Cron or the agent
// runs mqhk. It plays each site twice with the same workload, with mqhk and without it. The
// simulator lists its rollbacks, and the test checks that:
//
//  1. the images roll back no unit of work that was open at both looks before them;
//  2. each run whose images caused any other rollback has reported it, and no other run has;
//     where a unit is always at risk, that happens only once;
//  3. the disk fills earlier with mqhk only after a warning;
//  4. the images are recorded on the first night if no unit of work is at risk; they may fail
//     once, with a finding, if the deep queue does not fit in the active log.
//
// With -v, it logs the number of images, rollbacks and full disks. To play a range of sites:
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -timeout 2h -run HarmOfRandomSites -harm-sites 1-200
//
// # A recovery window that may not fit
//
// TestRestoreOfRandomSites has one queue manager whose window is in a store, and whose log and queue
// files share a disk. It takes a backup each day, and then messages pile up. The test restores one
// backup, limits the disk, and runs "mqhk archive restore --needed". If mqhk calls that backup
// usable, the queue manager must start with all its messages, and an application must be able to
// put more. The operator then does only what mqhk's output says. After that, a day's work must fit if
// it would have without the restore, and the oldest backup must still be promised. With -v, the test
// logs how often the restore was complete, enough for the backup, or not.
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -run RestoreOfRandomSites -restore-sites 100
//
// # RECOVERABLE against a real recovery
//
// TestTruth injects each fault that "mqhk sim fault" lists, and the loss of an archive log, alone
// or with a second fault. The site may have a recovery window or a noted backup, a hold and a
// store. Work, runs, backups and weekends without runs come before, between and after the faults.
// After a run, the test takes a copy of the site. It crashes and restarts the queue managers, damages
// and recovers every queue or structure, and rolls the oldest promised backup forward. It checks that:
//
//  1. with the answer yes, all this works and keeps the messages; with after-restore, it does so
//     after "mqhk archive restore";
//  2. the oldest backup after the date of usable backups rolls forward;
//  3. with the answer no, the target is critical, and a recovery fails or a backup lacks log;
//  4. the answer is not unknown before the fault, or after a repair that has succeeded;
//  5. the report, the status and the promise agree.
//
// It checks again after the messages have been cleared, and after the repair. Checks 1 and 2 do
// not apply after one of hiddenFaults, until a recovery has failed on it.
//
// In some cases an operator re-creates a damaged queue before the run, and restores the log only
// after the first attempt. If that fails too, the operator may delete the queue and restart.
// TestTruthOfFailedRecoveries plays such cases with a corrupt segment.
//
// Half of the sites on Multiplatforms are multi-instance queue managers with a target for each
// instance. They fail over before and after the fault, and the old host may be lost. The answers are
// those of the active target. TestTruthOfFailovers plays such cases with lost, corrupt and restored log.
// In TestTruthOfStoppedBackups, the fault comes when the last reported backup is older than the window.
//
// TestTruthOfUnseenFaults plays the faults that no command of MQ shows: a lost checkpoint file, a
// failed recovery at the end of a very large error log, and lost tapes that were never catalogued.
// Only after the last may the answer be unverified.
//
// A new fault joins by itself, with arguments for the placeholders in its usage. If the test does
// not know a placeholder, or the simulator always refuses the fault, TestTruthInjectsEveryFault fails.
//
// A case depends only on its number, MQHK_SEED and the list of faults, and takes about a second.
// The nightly run plays nine cases for each fault. To play a range, or to keep the site of one case:
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -v -timeout 1h -run 'Truth$' -truth-cases 1-612
//	MQHK_INTEGRATION=1 go test ./tests/safety/sequences -run 'Truth$' -truth-cases 86 -truth-keep DIR
package sequences
