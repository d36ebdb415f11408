package extents

import (
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// A log keeps a list of its extents, from which it drops those that were deleted. If they
// are restored to the directory, the next start adds them to the list again. It works
// backwards from the oldest extent in the list, and stops at the first extent that is
// missing, belongs to another log or has a header that does not match.
func TestOlderExtentsAreListedAgain(t *testing.T) {
	// setup deletes S0000000 to S0000003 from a new log and returns their contents.
	setup := func(t *testing.T) (*fixture, [][]byte) {
		fx := newFixture(t, linearSettings(Manual, 3, 4))
		fx.fillExtents(t, 6)
		var saved [][]byte
		for i := range 4 {
			content, err := fx.disk.(*crashtest.Disk).Contents(fmt.Sprintf("%s/active/S000000%d.LOG", logDir, i))
			must(t, err)
			saved = append(saved, content)
			fx.removeExtent(t, fmt.Sprintf("S000000%d", i))
		}
		_, err := fx.checkpoint(recordsBack{restart: 1, media: 1}) // drops the deleted extents from the list
		must(t, err)
		fx.wantExtentList(t, "S0000004", "S0000005", "S0000006")
		return fx, saved
	}
	// foreignExtent returns the content of S0000003 of another log.
	foreignExtent := func(t *testing.T) []byte {
		fx, err := createFixture(crashtest.New(), linearSettings(Manual, 3, 4))
		must(t, err)
		fx.fillExtents(t, 6)
		content, err := fx.disk.(*crashtest.Disk).Contents(logDir + "/active/S0000003.LOG")
		must(t, err)
		return content
	}
	for name, tc := range map[string]struct {
		// returns the files to restore, by extent number
		restored func(t *testing.T, saved [][]byte) map[int][]byte
		// the restored extents that the log adds to its list
		want []string
	}{
		"all extents are restored": {func(_ *testing.T, saved [][]byte) map[int][]byte {
			return map[int][]byte{0: saved[0], 1: saved[1], 2: saved[2], 3: saved[3]}
		}, []string{"S0000000", "S0000001", "S0000002", "S0000003"}},
		"extent 2 is not restored": {func(_ *testing.T, saved [][]byte) map[int][]byte {
			return map[int][]byte{0: saved[0], 1: saved[1], 3: saved[3]}
		}, []string{"S0000003"}},
		"extent 3 comes from another log": {func(t *testing.T, saved [][]byte) map[int][]byte {
			return map[int][]byte{2: saved[2], 3: foreignExtent(t)}
		}, nil},
		"extent 2 is restored as extent 3": {func(_ *testing.T, saved [][]byte) map[int][]byte {
			return map[int][]byte{3: saved[2]}
		}, nil},
		"extent 3 is truncated": {func(_ *testing.T, saved [][]byte) map[int][]byte {
			return map[int][]byte{3: saved[3][:8192]}
		}, nil},
		"extent 3 holds only zeros": {func(_ *testing.T, saved [][]byte) map[int][]byte {
			return map[int][]byte{3: make([]byte, len(saved[3]))}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			fx, saved := setup(t)
			for i, content := range tc.restored(t, saved) {
				fx.disk.(*crashtest.Disk).Put(fmt.Sprintf("%s/active/S000000%d.LOG", logDir, i), content)
			}
			must(t, fx.reopen())
			fx.wantExtentList(t, append(tc.want, "S0000004", "S0000005", "S0000006")...)
		})
	}
}

// The control file records the log's extents. If it is out of date, the log finds the
// newer extents by scanning its directory.
func TestOutdatedControlFile(t *testing.T) {
	fx := newFixture(t, linearSettings(Manual, 3, 4))
	fx.fillExtents(t, 2)
	d := fx.disk.(*crashtest.Disk)
	old, err := d.Contents(logDir + "/" + ControlName)
	must(t, err)
	fx.fillExtents(t, 3)
	d.Put(logDir+"/"+ControlName, old)
	must(t, fx.reopen())
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
}
