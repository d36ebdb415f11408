// Package transcript parses, replays, records and writes transcripts: text files that
// hold the queries needed for a plan and a system's responses.
//
// [Transcript.Player] answers queries from the file, so a plan can be made without access
// to the system. [Recorder] captures a transcript while planning against a real system,
// and [Anonymise] removes the names before it is shared. The format is documented in
// docs/transcript.md.
package transcript
