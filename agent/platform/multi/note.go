package multi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// ResolveNote validates and completes a note, which is an operator's record of a backup
// made outside mqhk (see [platform.Note]). mqhk keeps the log from the extent that the
// note names, so a note must name one. Its position is free text on this platform and
// cannot replace the extent.
//
// The exception is a data backup with neither extent nor position. It is taken to start
// now, and gets the queue manager's current recovery points.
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
		return platform.NoteSet{}, platform.InvalidNotef("%s note for %s names no extent: add --segment S0000123.LOG", note.Kind, target)
	}
	inventory, err := source.Inventory(ctx)
	if err != nil {
		return platform.NoteSet{}, fmt.Errorf("reading the recovery points of %s: %w", target.Name, err)
	}
	if note.Segment, note.Position, err = backupStart(inventory); err != nil {
		return platform.NoteSet{}, fmt.Errorf("no note recorded for %s: %w; name the oldest extent that the backup needs with --segment", target.Name, err)
	}
	return platform.NoteSet{Notes: []platform.Note{note}}, nil
}

// backupStart returns the first extent that a data backup taken now requires, and both
// recovery points as text. That extent is the older of the restart point and the media
// recovery point (IBM MQ documentation, "Backing up queue manager data").
//
// A recovery point that is known only from the error log is rejected: the backup could
// appear to require less log than it does.
func backupStart(inventory recovery.Inventory) (extent, position string, err error) {
	const unknown = "the restart and media recovery points are not both known"
	restart, media := oldestRequiredExtent(inventory, recovery.Restart), oldestRequiredExtent(inventory, recovery.Media)
	if restart == "" || media == "" {
		reasons := []string{unknown}
		for _, f := range inventory.Findings {
			if f.BlocksDeletion {
				reasons = append(reasons, f.Message)
			}
		}
		return "", "", errors.New(strings.Join(reasons, "; "))
	}
	for _, required := range inventory.Required {
		if required.FromErrorLog {
			return "", "", fmt.Errorf("%s; only the error log reports %s (%s)", unknown, required.Name, required.Source)
		}
	}
	return olderExtent(restart, media), "RECLOG=" + restart + " MEDIALOG=" + media, nil
}

// oldestRequiredExtent returns the oldest extent in which a required range of the
// given kind starts, or "" if there is none.
func oldestRequiredExtent(inventory recovery.Inventory, kind recovery.RangeKind) string {
	oldest := ""
	for _, required := range inventory.Required {
		if letter, _, err := mq.ParseExtent(required.Name); required.Kind != kind || err != nil || letter != mq.LogExtent {
			continue
		}
		if oldest == "" {
			oldest = required.Name
		}
		oldest = olderExtent(oldest, required.Name)
	}
	return oldest
}

// olderExtent returns the older of two valid extent names. Extent numbers wrap
// from 9999999 to 0.
func olderExtent(a, b string) string {
	_, first, _ := mq.ParseExtent(a)
	_, second, _ := mq.ParseExtent(b)
	if mq.ExtentDistance(first, second) < 0 {
		return b
	}
	return a
}
