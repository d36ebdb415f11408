// Package run plans and applies housekeeping tasks. In plan mode it opens no writer, so
// targets are not modified.
//
// The entry points are in run.go. [Plan] is a dry run that is not recorded. [Run] is a
// dry run or an apply, depending on the gate in its options, and is recorded in the
// ledger. Both split the work into jobs, one for each task on each target. A job passes
// through five stages, and each stage has the files that begin with its name:
//
//  1. Observe. The target is queried over a read-only connection. Responses are cached,
//     so that all plugins and the agent's own snapshot see the same data. An apply first
//     takes the target's lease and reconciles the intents that earlier runs left open.
//  2. Plan. The task's plugin returns verdicts and actions, or the actions come from a
//     saved plan.
//  3. Guard. The plan is validated against the task's allow list and the target's scope.
//     The deletion guard then checks every segment against the agent's snapshot and the
//     retention constraints of all policies on the target. Any objection blocks the whole
//     plan.
//  4. Apply, which a dry run skips. An intent is made durable before each action. A copy
//     is verified before its segment is deleted, and the guard checks each delete again
//     on a recent snapshot. A final snapshot verifies the result.
//  5. Record. The verdicts, actions and findings become a [record.Record], from which
//     reports are made.
//
// The subpackages are:
//
//   - planfile, the format of saved plans;
//   - restore and prune, which work on the copies in the stores;
//   - operation, the code that restore and prune share with this package.
package run
