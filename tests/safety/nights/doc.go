// Package nights tests that a dry run shows everything that the apply will do, on later nights too,
// and that the figures of an apply are true.
//
// A site is drawn from a platform or LogManagement, a bundled policy, and a store, a recovery window,
// a hold, a note, limits, a second policy, a second queue manager and a tight disk. On each of its
// nights, the test lists the files of the estate and the store, plans, applies, and lists them again.
// Some nights apply a saved plan, hours after it was made. The test learns what an apply did from the
// two listings, and not from its report. It checks that:
//
//  1. each segment that has left the system is one that the plan removes or marks, and each other
//     file is one that the plan names;
//  2. each new copy in the store is of a segment that the plan archives or marks so, or of new
//     log, which the plan must then announce, and that no copy is gone unless the plan announces a prune;
//  3. the plan mentions media images if the media recovery point has moved, and structure backups if
//     there are new ones;
//  4. at most two marked segments stay, if mqhk itself deletes, the images have moved both
//     recovery points, and the site has no max_percent, keep_newest or margin;
//  5. all that the plan deletes is gone, so that a plan without marks is exact;
//  6. the plan warns if the apply exceeds max_percent.
//
// # Books
//
// The sites are played under cron (TestPlanCoversApply) and under the agent (TestAgentNights). The test
// lists the names and sizes of the files before and after each run. From these listings alone it keeps
// its books: what each run has deleted, archived, migrated and pruned, and how much log it has left. It
// shares no code for counting with mqhk, and compares the books with:
//
//   - the report of each apply as JSON, text, verbose text, Markdown and HTML;
//   - mqhk history, mqhk history deletions, mqhk status and the daily summary;
//   - under the agent, the dashboard's API and the metrics.
//
// A figure in the books is a range if the files do not give it exactly. For example, the file of an active
// log on z/OS does not show how much of it is in use.
//
// The test also checks that a finding which a run has called resolved is absent in the next run of that
// task, unless the site has caused it anew. Some z/OS sites have a small MAXARCH for this. No backup
// ends their warning that the BSDS is too small.
//
// # Target blocks
//
// TestTargetBlocks plays each of its sites twice: with target blocks, and with a policy of their own
// for those targets. After each night, both must have the same files and give the same answers.
//
// # Running it
//
// CI plays a fixed sample, and fails if a figure was zero in all its comparisons. This command plays 100
// sites in both ways. It counts how many plans were exact, were bounds, and were wrong:
//
//	MQHK_INTEGRATION=1 go test ./tests/safety/nights -v -timeout 1h -sites 1-100
package nights
