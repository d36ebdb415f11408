package multi

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// This file parses the extent names that users give on the command line.

// ParseSegment accepts S0000123.LOG and S0000123. It rejects the empty extents
// (Rnnnnnnn.LOG) that the queue manager keeps for reuse.
func (Driver) ParseSegment(name string) (string, error) {
	name = strings.ToUpper(name)
	if !strings.Contains(name, ".") {
		name += ".LOG"
	}
	switch letter, _, err := mq.ParseExtent(name); {
	case err != nil:
		return "", fmt.Errorf("%w: write it as S0000123.LOG", err)
	case letter != mq.LogExtent:
		return "", fmt.Errorf("%s is kept for reuse and holds no log", name)
	}
	return name, nil
}

// ParseRange accepts an extent or a range A..B. Each extent may end in @CHECKSUM, which
// selects one of several copies.
func (d Driver) ParseRange(text string) (string, error) {
	var bounds []string
	for bound := range strings.SplitSeq(strings.ToUpper(text), "..") {
		name, checksum, hasChecksum := strings.Cut(bound, "@")
		name, err := d.ParseSegment(name)
		if err != nil {
			return "", err
		}
		if hasChecksum {
			name += "@" + checksum
		}
		bounds = append(bounds, name)
	}
	return strings.Join(bounds, ".."), nil
}
