package ibmi

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
)

// This file validates the names and notes that an operator enters on the command line.

// ParseSegment validates a journal receiver name, written as RECEIVER or
// LIBRARY/RECEIVER, and returns it in upper case.
func (Driver) ParseSegment(name string) (string, error) {
	upper := strings.ToUpper(name)
	for part := range strings.SplitSeq(upper, "/") {
		if err := cl.CheckName(part); err != nil {
			return "", fmt.Errorf("%q: %w; write it as RECEIVER or LIBRARY/RECEIVER", name, err)
		}
	}
	return upper, nil
}

// ParseRange converts a receiver name or a range FIRST..LAST to upper case. It does not
// validate the names, because they may end in @TIME to select one of several stored
// receivers with the same name.
func (Driver) ParseRange(text string) (string, error) { return strings.ToUpper(text), nil }

// ResolveNote validates a note, in which an operator records a backup or that a receiver
// was sent to another site ("shipped"). It never reads from the queue manager.
func (d Driver) ResolveNote(_ context.Context, _ platform.NoteSource, target mq.Target, request platform.NoteRequest) (platform.NoteSet, error) {
	if err := request.RejectPageSets(target); err != nil {
		return platform.NoteSet{}, err
	}
	note, err := request.SingleNote(d, target)
	if err != nil {
		return platform.NoteSet{}, err
	}
	if note.Kind == platform.NoteShipped && note.Segment == "" {
		return platform.NoteSet{}, platform.InvalidNotef("%s note for %s names no receiver: add --segment NAME", note.Kind, target)
	}
	return platform.NoteSet{Notes: []platform.Note{note}}, nil
}
