// Package run plans and applies housekeeping tasks.
//
// [Plan] is a dry run that is not recorded. [Run] is a dry run or an apply, depending on the gate
// in its options, and is recorded in the ledger. Both split the work into jobs: a job is one task
// of one policy on one target. Start reading at runTask in task.go, which takes a job through all
// its steps.
//
// A lease is a lock in the ledger that expires unless it is renewed. A snapshot is the agent's own
// observation of a log. A round is one plan and its actions; a plugin may ask for another round.
//
// The subpackages are:
//
//   - guard, which decides what may be performed, and perform, which does it;
//   - account, which builds the record of a task from its rounds;
//   - preview, which shows in a dry run what the later rounds of an apply may remove;
//   - storecheck, copycheck and restoreroom, which check a task's store, the needed copies, and the
//     room to restore them;
//   - earlier, which compares a task with its earlier runs, and advice, which answers "plan --need";
//   - restore and prune, which work on the copies in the stores;
//   - operation, the code that an apply, a restore and a prune share;
//   - planfile, the format of saved plans.
package run
