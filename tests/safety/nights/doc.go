// Package nights tests that a dry run shows everything that the apply will do, on later nights too.
//
// A site is drawn from a platform or LogManagement, a bundled policy, and a store, a recovery window,
// a hold, a note, limits, a second policy, a second queue manager and a tight disk. On each of its
// nights, the test lists the files of the estate and the store, plans, applies, and lists them again.
// Some applies are of a saved plan, hours after it was made. The test never asks the apply what it did.
// It checks that:
//
//  1. each segment that has left the system is one that the plan removes or marks, and each other
//     file is one that the plan names;
//  2. each new copy in the store is of a segment that the plan archives or marks so, or of new
//     log, which the plan must then announce, and that no copy is gone;
//  3. the plan mentions media images if the media recovery point has moved, and structure backups if
//     there are new ones;
//  4. at most two marked segments stay, if mqhk itself deletes, the images have moved both
//     recovery points, and the site has no max_percent, keep_newest or margin;
//  5. all that the plan deletes is gone, so that a plan without marks is exact;
//  6. the plan warns if the apply exceeds max_percent.
//
// CI plays a fixed sample. This command plays 600 nights, and counts how many plans were exact,
// were bounds, and were wrong:
//
//	go test -tags integration ./tests/safety/nights -v -timeout 1h -sites 1-100
package nights
