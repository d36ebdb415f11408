package wal

import (
	"errors"
	"io/fs"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// CheckUsable reports whether an existing file may be overwritten with a new segment. It
// accepts:
//   - a file of zeros, as Prepare writes it, even if it is still too short;
//   - a full-size file whose header a crash left incomplete (torn);
//   - with Layout.Reuse, an old segment of the same log.
func TestCheckUsable(t *testing.T) {
	thisLog, otherLog := ID{1}, ID{2}
	layout := Layout{Name: "s", Size: 4096}
	const fileSize = recordsOffset + 4096
	segment := func(id ID) []byte {
		h := header{ID: id, Start: First, Size: layout.Size}
		return append(h.encode(), make([]byte, fileSize-sectorSize)...)
	}
	torn := segment(thisLog)
	// the end of the header was not written
	torn[sectorSize-1] = 0
	damaged := segment(thisLog)
	// one bit inside the header is wrong
	damaged[100] ^= 1
	for name, c := range map[string]struct {
		content                 []byte
		usable, usableWithReuse bool
	}{
		"empty file":                                {nil, true, true},
		"zeros of the right length":                 {make([]byte, fileSize), true, true},
		"zeros, shorter than a segment":             {make([]byte, 5000), true, true},
		"zeros, longer than a segment":              {make([]byte, fileSize+1), false, false},
		"text file":                                 {[]byte("some note"), false, false},
		"short file with a non-zero byte":           {append(make([]byte, 5000), 1), false, false},
		"garbage of the right length":               {slices.Repeat([]byte{7}, fileSize), false, false},
		"torn header":                               {torn, true, true},
		"torn header in a short file":               {torn[:sectorSize], false, false},
		"segment of this log":                       {segment(thisLog), false, true},
		"segment of this log with a damaged header": {damaged, false, true},
		"segment of another log":                    {segment(otherLog), false, false},
	} {
		d := crashtest.New()
		d.Put("s", c.content)
		open := func(name string) (Source, error) { return d.Open(name) }
		for _, reuse := range []bool{false, true} {
			layout.Reuse = reuse
			want := c.usable
			if reuse {
				want = c.usableWithReuse
			}
			if err := CheckUsable(open, layout, thisLog); (err == nil) != want || err != nil && !errors.Is(err, ErrOccupied) {
				t.Errorf("%s, reuse %t: got %v, want usable=%t (ErrOccupied if not)", name, reuse, err, want)
			}
		}
	}
	open := func(name string) (Source, error) { return crashtest.New().Open(name) }
	if err := CheckUsable(open, layout, thisLog); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrOccupied) {
		t.Errorf("missing file: got %v, want fs.ErrNotExist and not ErrOccupied", err)
	}
}
