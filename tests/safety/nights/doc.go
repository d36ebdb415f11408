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
// # Running it
//
// CI plays a fixed sample, and fails if a figure was zero in all its comparisons. This command plays 100
// sites in both ways. It counts how many plans were exact, were bounds, and were wrong:
//
//	go test -tags integration ./tests/safety/nights -v -timeout 1h -sites 1-100
package nights
