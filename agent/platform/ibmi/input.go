package ibmi

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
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

// ResolveNote validates a note, which must name a receiver. A data backup with neither
// receiver nor position is taken to start now, and gets the oldest recovery point.
func (d Driver) ResolveNote(ctx context.Context, source platform.NoteSource, target mq.Target, request platform.NoteRequest) (platform.NoteSet, error) {
	if err := request.RejectPageSets(target); err != nil {
		return platform.NoteSet{}, err
	}
	note, err := request.SingleNote(d, target)
	switch {
	case err != nil:
		return platform.NoteSet{}, err
	case note.Segment != "":
		return platform.NoteSet{Notes: []platform.Note{note}}, nil
	case note.Kind != platform.NoteDataBackup || note.Position != "":
		return platform.NoteSet{}, platform.InvalidNotef("%s note for %s names no receiver: add --segment NAME", note.Kind, target)
	}
	inventory, err := source.Inventory(ctx)
	if err == nil {
		note.Segment, err = d.backupStart(inventory)
	}
	if err != nil {
		return platform.NoteSet{}, fmt.Errorf("no note recorded for %s: %w; name the oldest receiver that the backup needs with --segment", target.Name, err)
	}
	return platform.NoteSet{Notes: []platform.Note{note}}, nil
}

// backupStart returns the receiver with the older of the startup and media recovery points.
func (d Driver) backupStart(inventory recovery.Inventory) (string, error) {
	oldest := recovery.Position(math.MaxUint64)
	for _, required := range inventory.Required {
		if kind := required.Kind; kind == recovery.Restart || kind == recovery.Media || kind == recovery.Published {
			oldest = min(oldest, required.From)
		}
	}
	i := slices.IndexFunc(inventory.Segments, func(s recovery.Segment) bool { return s.From == oldest })
	if i >= 0 && inventory.HasRecoveryPoints() {
		if name, err := d.ParseSegment(inventory.Segments[i].ID.String()); err == nil { // a lost receiver may have no name
			return name, nil
		}
	}
	return "", errors.New("the receivers of the startup and media recovery points are not both known (mqhk plan says why)")
}
