// Package store archives log segments and lists, verifies, restores and prunes the
// copies.
//
// A copy has two parts: its content, and its manifest, a JSON file that identifies the
// segment and records the size and SHA-256 of the content. A segment counts as archived
// only if it has a manifest. [Repository.Put] writes the content to a temporary file,
// syncs it, reads it back and compares its SHA-256, renames it and syncs the directory.
// It then writes the manifest the same way. A power failure at any point leaves either a
// complete, listed copy or none, so the segment can be deleted once Put returns.
//
// Someone else may be able to write to a store. In a store with [Keys], a manifest is therefore
// authenticated with an HMAC, and in any store it is compared with the [Ledger]. To adopt a copy
// is to authenticate a manifest that has no HMAC. A copy that fails these checks is untrusted,
// and is never counted, read or pruned.
//
// Package dirstore keeps segments, or IBM i save files, in a directory, and package
// s3store keeps them in a [Bucket]; both can encrypt the content with [Keys]. Package
// cmdstore passes them to the user's own archive product. All three are built on
// [Repository]. An [External] store holds nothing, because the user saves the segments
// without mqhk.
//
// A compressed copy in a directory is a sequence of zstd frames followed by a seek table,
// which lists their sizes. One worker pool compresses and verifies for all such stores in
// the process, in parallel and in bounded memory. A log on the same machine as mqhk is
// read at low CPU and I/O priority.
//
// A copy is pruned in two phases: [Repository.Mark] notes the time in its manifest, and
// [Repository.Prune] removes it after a grace period. The only other files ever removed are
// leftovers of an interrupted Put or Prune, and damaged content that has been replaced.
//
// A store also has [Documents]: sets of files, such as a configuration backup. Each version
// is a copy whose content is a tar file. Saving a version removes those that have expired.
package store
