// Package wal implements an append-only write-ahead log, stored in files called
// segments. The caller names, lists and deletes the segments. A position in the log is
// an [LSN]. To force a record is to write and sync it; the record is acknowledged once
// the force has returned. An acknowledged record survives any crash; an unacknowledged
// record survives completely or not at all. All simulated queue managers use this
// package, but it knows nothing about MQ.
//
// # Writing
//
//	w, err := wal.Create(fsys.Dir(dir), wal.Layout{Name: "S0000000.LOG", Size: 16 << 20}, id, 0, wal.Options{})
//	at, err := w.Commit(ctx, payload)   // Append and Force: durable on return
//	at, err = w.Append(payload)         // does not wait
//	err = w.Force(ctx, at)              // waits for that record and all before it
//
// Concurrent commits are grouped: one sync covers all records appended during
// the previous one. [Writer.Append] returns [ErrFull] when the segment is full.
// The caller then adds a segment in this order, so that after a crash its list
// includes every segment that has records:
//
//  1. [Prepare] the file. This is slow and can be done in advance.
//  2. Durably add its name to the list, without a start position.
//  3. Call [Writer.Rotate].
//  4. Add its start position ([Writer.Current]). This step may be late or lost.
//
// After a failed write or sync the writer acknowledges nothing more and returns
// [ErrFailed]. A full disk while preparing or extending a segment does not stop
// the writer.
//
// # Reading and restart
//
//	r, err := wal.NewReader(open, segments, wal.ReadOptions{ID: id, Durable: checkpoint})
//	err = r.Seek(checkpoint)
//	for { rec, err := r.Next() ... }    // io.EOF at the end, or a *DamageError
//	tail, _ := r.Tail()
//	w, err := wal.Resume(d, tail, wal.Options{})
//
// Segments are opened through the caller's [Opener], so the caller sees which
// ones a restart needs. Segments before the seek position are not opened. To
// read a log that is being written, set [ReadOptions.Until] to [Writer.Durable].
//
// # File format
//
// All numbers are little-endian. A sector is 512 bytes, a page 4096. A segment
// file has its header in the first sector of its first page, a state record in the first
// sector of its second page, and log records from byte 8192 on. All bytes after the
// last record are zero; bytes past the end of the file count as zeros.
//
// The state record lets an operation continue after a crash. [Prepare] writes it
// once the file is filled with zeros, and [Resume] writes it before erasing a torn
// tail (incomplete records left by a crash).
//
// The columns below are offset, length in bytes and content. A5 is the marker byte 0xA5.
//
//	header   0  8  "mqhk wal"
//	         8  4  version, 1
//	        12  4  CRC-32C of the sector with these four bytes as zeros
//	        16 16  ID of the log
//	        32  8  LSN of the segment's first record
//	        40  8  bytes for records that were preallocated with zeros
//	        48  8  bytes by which the file grows; 0: it does not
//	        56  8  number of the segment in the log, from 0
//	        64  4  checksum of the header of the segment before it; 0 in the first
//	       511  1  A5
//
//	state    0  8  "mqhknote"
//	         8  4  kind: 1 prepared, 2 a torn tail is being erased
//	        12  4  CRC-32C, as in the header
//	        16  8  prepared: length of the file; torn: LSN of the torn record
//	        24  8  torn: offset after the last byte to be erased
//	        32  4  torn: checksum of the segment's header
//	       511  1  A5
//
//	record   0  4  CRC-32C of all that follows
//	         4  4  n, the length of the payload
//	         8  4  how far before this record the log was durable when it was
//	               written; FFFFFFFF: not known
//	        12  3  the low bits of the CRC-32C of the eight bytes before
//	        15  1  A5
//	        16  n  payload
//	      16+n     displaced bytes, then A5 at least once, to a multiple of 16
//
// A record never spans segments. The last byte of every sector within a record
// is the marker A5. The payload bytes displaced by markers follow the payload,
// in order; there too the last byte of a sector is skipped and is A5. Both
// checksums of a record are seeded with the log's ID and the record's LSN, so a
// record from another log, another position or an earlier use of the same file
// is invalid.
//
// LSNs count only record bytes: the LSN after a segment's last record is the
// start of the next segment.
//
// # Torn or damaged
//
// Reading stops where no valid record follows. This is either the end of the
// log, possibly torn by a crash, or damage: the loss of durable data. Erasing
// damage as a torn tail would lose acknowledged records, and reporting a torn
// tail as damage would keep a queue manager down after a mere power failure.
//
// The crash model is as follows. Since the last acknowledged sync, the writer
// has only appended over zeros. The disk may persist sectors in any order, and
// any prefix of each. After a crash, every sector therefore holds a prefix of
// its intended content followed by zeros. The markers at the end of each sector
// and record show how much was written: the record's part of a sector is
// complete if there is a non-zero byte at or after the last byte of that part.
//
// The position is damaged if any of these holds, checked in this order:
//
//   - A later segment was started. [Writer.Rotate] first forces all earlier
//     records.
//   - [ReadOptions.Durable] is past the position, or [Reader.Seek] asked for
//     this record.
//   - The segment has a later record header that was written when the log was
//     durable past the position.
//   - The record's part of every sector is complete. If the record header is
//     invalid, only the sector containing it is checked.
//
// Otherwise the position is the end of the log, and the tail is torn if any
// later byte is non-zero. A half-erased tail would not match the crash model, so
// the state record holds the end of the log until erasing is complete.
//
// As a result, a flipped bit, or any change that leaves the markers non-zero, is
// detected in every acknowledged record, at the cost of only one sync per force.
// A preallocated file that is too short is damaged. Records overwritten with
// zeros are detected if they are followed by something written after they were
// durable: another segment, or a record header from a later force.
//
// Zeros, or the truncation of a growing file, cannot be detected in the last
// segment if nothing later follows. The log appears to end there, however many
// acknowledged forces are lost, back to [ReadOptions.Durable] or the start of
// the segment. Likewise, zeros up to the end of a sector within the last force
// look like a crash during an unacknowledged force.
//
// After a failed sync or a killed process, the page cache may show data that is
// not on disk. [Resume] therefore rewrites everything that is not known to be
// durable before it returns.
package wal
