// Package transcript parses, replays, records and writes transcripts: text files that
// hold the queries needed for a plan and a system's responses.
//
// A transcript consists of directives and blocks. Each starts with a header line, which
// begins with ">>>". A directive declares a target, a time or a time zone. A block is a
// query, given in the header, and its response, which is called the body. The format is
// documented in docs/reference/transcript.md.
//
// [Transcript.Player] answers queries from the file, so a plan can be made without access
// to the system. [Recorder] captures a transcript while planning against a real system,
// and [Anonymise] removes the names before the transcript is shared.
package transcript
