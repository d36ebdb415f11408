// Package multi observes the recovery log of a queue manager on Linux, AIX or
// Windows (IBM MQ for Multiplatforms).
//
// [ReadExtents] combines DISPLAY QMSTATUS, qm.ini, the error log and the listing
// of the log directory into an inventory for core/recovery. Missing or
// contradictory data becomes a finding that blocks deletion.
//
// Extent numbers wrap around after S9999999.LOG, so extents are ordered by their offset
// from the current extent: negative for older extents, positive for the empty ones that
// MQ has formatted in advance.
//
// An extent is "listed" if it is in the log directory. A foreign file is a file in that
// directory that is not part of this log; it is never deleted.
package multi
