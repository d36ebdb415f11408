package local

import (
	"io/fs"
	"os"

	"github.com/mqhk/mqhk/agent/connect"
)

// withoutWaiting is nothing here.
const withoutWaiting = 0

// owners knows none: what a file's owner may do is in its access list, which
// mqhk does not read.
type owners struct{}

func (owners) of(fs.FileInfo) string { return "" }

// namesOf fails, and so no extent is deleted here.
func namesOf(fs.FileInfo) (uint64, error) { return 0, connect.ErrUnsupportedOS }

// likeNeighbour fails, and so no extent is restored here.
func likeNeighbour(*os.File, fs.FileInfo) error { return connect.ErrUnsupportedOS }
