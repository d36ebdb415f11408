// Package extents plans the archiving and pruning of log extents on Multiplatforms.
//
// What is planned depends on LogManagement in qm.ini, which no strategy overrides:
//
//   - Manual: mqhk deletes the extents that the strategy does not need, archiving them
//     first if required. The aggressive strategy works as fast-startup.
//   - Archive: the queue manager removes an extent once it no longer needs it and the
//     extent is marked as archived. mqhk archives and marks extents.
//   - Automatic, or a replicated log: the queue manager removes extents, and mqhk
//     monitors the log. With Automatic, it can also record media images.
//
// In the last two modes mqhk also archives extents that are needed for reasons unknown to
// the queue manager: a data backup that an operator has recorded in a note, replay of the
// log by another queue manager, or a hold.
package extents
