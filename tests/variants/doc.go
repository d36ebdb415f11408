// Package variants tests that no guess about MQ decides whether mqhk works.
//
// A site runs several nights under some variants of the simulator. It then gets real faults,
// and recovers a damaged object. docs/development/variants.md has the required results.
// Messages, recovery points and files are checked against the simulator, not against mqhk's
// report. A failure prints the site's commands.
//
//	MQHK_INTEGRATION=1 go test ./tests/variants                                      # all, in a few sites
//	MQHK_INTEGRATION=1 go test ./tests/variants -timeout 1h -each -combinations 200  # as at night
//	MQHK_INTEGRATION=1 go test ./tests/variants -each -run EachVariant//archlog-omitted -keep /tmp/site
package variants
