package wal

import (
	"errors"
	"io/fs"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// CheckUsable accepts only files that Prepare has fully or partly filled with zeros,
// files whose header a crash left incomplete (torn) and, with Layout.Reuse, segments of
// the same log.
func TestCheckUsable(t *testing.T) {
	own, other := ID{1}, ID{2}
	l := Layout{Name: "s", Size: 4096}
	const fileSize = recordsOffset + 4096
	segment := func(id ID) []byte {
		h := header{ID: id, Start: First, Size: l.Size}
		return append(h.encode(), make([]byte, fileSize-sectorSize)...)
	}
	torn := segment(own)
	torn[sectorSize-1] = 0
	damaged := segment(own)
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
		"segment of this log":                       {segment(own), false, true},
		"segment of this log with a damaged header": {damaged, false, true},
		"segment of another log":                    {segment(other), false, false},
	} {
		d := crashtest.New()
		d.Put("s", c.content)
		open := func(name string) (Source, error) { return d.Open(name) }
		for _, reuse := range []bool{false, true} {
			l.Reuse = reuse
			want := c.usable
			if reuse {
				want = c.usableWithReuse
			}
			if err := CheckUsable(open, l, own); (err == nil) != want || err != nil && !errors.Is(err, ErrOccupied) {
				t.Errorf("%s, reuse %t: got %v, want usable=%t (ErrOccupied if not)", name, reuse, err, want)
			}
		}
	}
	open := func(name string) (Source, error) { return crashtest.New().Open(name) }
	if err := CheckUsable(open, l, own); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrOccupied) {
		t.Errorf("missing file: got %v, want fs.ErrNotExist and not ErrOccupied", err)
	}
}
