package extents

import (
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// Restored older extents are listed again at a start, up to the first gap, foreign extent
// or mismatched header.
func TestOlderExtentsAreListedAgain(t *testing.T) {
	setup := func(t *testing.T) (*fixture, [][]byte) {
		r := newFixture(t, linear(Manual, 3, 4))
		r.fill(t, 6)
		var saved [][]byte
		for i := range 4 {
			content, err := r.disk.(*crashtest.Disk).Contents(fmt.Sprintf("%s/active/S000000%d.LOG", dir, i))
			must(t, err)
			saved = append(saved, content)
			r.remove(t, fmt.Sprintf("S000000%d", i))
		}
		_, err := r.checkpoint(1, 1)
		must(t, err)
		r.wantListed(t, "S0000004", "S0000005", "S0000006")
		return r, saved
	}
	foreignExtent := func(t *testing.T) []byte {
		r, err := createFixture(crashtest.New(), linear(Manual, 3, 4))
		must(t, err)
		r.fill(t, 6)
		content, err := r.disk.(*crashtest.Disk).Contents(dir + "/active/S0000003.LOG")
		must(t, err)
		return content
	}
	for name, c := range map[string]struct {
		restored func(t *testing.T, saved [][]byte) map[int][]byte
		want     []string
	}{
		"all": {func(_ *testing.T, k [][]byte) map[int][]byte {
			return map[int][]byte{0: k[0], 1: k[1], 2: k[2], 3: k[3]}
		}, []string{"S0000000", "S0000001", "S0000002", "S0000003"}},
		"a gap": {func(_ *testing.T, k [][]byte) map[int][]byte {
			return map[int][]byte{0: k[0], 1: k[1], 3: k[3]}
		}, []string{"S0000003"}},
		"foreign extent": {func(t *testing.T, k [][]byte) map[int][]byte {
			return map[int][]byte{2: k[2], 3: foreignExtent(t)}
		}, nil},
		"under a wrong name": {func(_ *testing.T, k [][]byte) map[int][]byte {
			return map[int][]byte{3: k[2]}
		}, nil},
		"truncated": {func(_ *testing.T, k [][]byte) map[int][]byte {
			return map[int][]byte{3: k[3][:8192]}
		}, nil},
		"zeros": {func(_ *testing.T, k [][]byte) map[int][]byte {
			return map[int][]byte{3: make([]byte, len(k[3]))}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			r, saved := setup(t)
			for i, content := range c.restored(t, saved) {
				r.disk.(*crashtest.Disk).Put(fmt.Sprintf("%s/active/S000000%d.LOG", dir, i), content)
			}
			must(t, r.reopen())
			r.wantListed(t, append(c.want, "S0000004", "S0000005", "S0000006")...)
		})
	}
}

// With an out-of-date control file, the newer extents are found by scanning.
func TestOutdatedControlFile(t *testing.T) {
	r := newFixture(t, linear(Manual, 3, 4))
	r.fill(t, 2)
	d := r.disk.(*crashtest.Disk)
	old, err := d.Contents(dir + "/" + ControlName)
	must(t, err)
	r.fill(t, 3)
	d.Put(dir+"/"+ControlName, old)
	must(t, r.reopen())
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
}
