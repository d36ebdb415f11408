// Package extents manages the log of a simulated Multiplatforms queue manager: the
// extents in active/, the log control file, and the reuse or deletion of extents that no
// recovery needs. It names, creates and lists segments for the engine; package wal
// handles the records in them.
//
// The extent list ("the list") is the sequence of extents that the control file records.
// Restart recovery and media recovery each need the log from a certain position on, their
// recovery point. To release an extent means to remove it from the list and then delete
// its file or keep the file for reuse. A foreign file is a file in active/ that this log
// did not create.
//
// # Log types
//
// A circular log is a ring of files with fixed names: the primary files, plus secondary
// files while restart needs more. A file is overwritten once restart no longer needs it.
// A linear log starts a file with the next number each time, wrapping from 9999999 to
// 0000000. What happens to old extents depends on its management:
//
//   - Manual: the administrator deletes them. The log deletes no files; it drops an
//     extent from its list once the file is missing and no recovery needs it.
//   - Automatic: unneeded extents are renamed for reuse (prefix R) or deleted.
//   - Archive: like Automatic, but only once they are marked as archived, and oldest
//     first so that no gap appears.
//
// For both types, the records that restart needs may span at most LogPrimaryFiles +
// LogSecondaryFiles extents. Beyond that, [Log.NextSegment] returns [ErrFull].
//
// # Crash safety
//
// The control file has two checksummed slots that are written alternately, so it always
// holds a valid state and needs no free space. An extent is durably dropped from the list
// before its file is removed, and its file is prepared before it is listed. A crash
// therefore never leaves a listed extent without its file.
//
// [Open] compares the list with the files in active/. If an extent is not in the list but
// its header shows that it directly precedes or follows the list, Open adds it. It stops
// adding at a gap, a mismatched header or another log's extent. If the control file of a
// circular log is out of date, Open also uses the headers to find the log's files. A
// newer extent that does not directly follow the list causes [ErrGap].
//
// The log writes, renames and removes only files that it created. A foreign file with the
// name of the next extent causes [ErrOccupied].
//
// Between Open and the first [Log.RecordCheckpoint], the log neither enforces its size limit
// nor releases extents, because only the first checkpoint after a restart establishes the
// recovery points.
package extents
