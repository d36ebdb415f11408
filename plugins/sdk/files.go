package sdk

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Directory is a directory on the target in which a task may delete and save files.
type Directory struct {
	Kind DirectoryKind `json:"kind"`
	Path string        `json:"path"` // absolute, without symbolic links
}

// DirectoryKind says why a task may use a directory.
type DirectoryKind string

// Directory kinds.
const (
	ErrorsDirectory DirectoryKind = "errors" // MQ's, such as /var/mqm/errors
	TraceDirectory  DirectoryKind = "trace"  // MQ's, such as /var/mqm/trace
	ListedDirectory DirectoryKind = "listed" // in the task's "directories"
)

// File is a regular file directly in an action's Directory. The host skips a file whose
// size or modification time has changed.
//
// In a document, it can instead be the response that the plugin received to Query while it
// planned. Bytes and Modified are then unused.
type File struct {
	Name     string    `json:"name"` // see [CheckFileName]
	Bytes    int64     `json:"bytes,omitzero"`
	Modified time.Time `json:"modified,omitzero"`
	Query    mq.Query  `json:"query,omitzero"`
}

// ListFiles returns the files in a directory of the target that an action may name: the regular
// files whose names pass [CheckFileName]. The plugin must declare the language [mq.LogDir].
func ListFiles(ctx context.Context, host Host, target mq.Target, dir string) ([]File, error) {
	listed, _, err := observe.ReadListing(ctx, host, target, dir)
	if err != nil {
		return nil, err
	}
	var files []File
	for _, f := range listed {
		if f.Regular() && CheckFileName(f.Name) == nil {
			files = append(files, File{Name: f.Name, Bytes: f.Bytes, Modified: f.Modified})
		}
	}
	return files, nil
}

// MaxDocumentFiles is the largest number of files in one version of a document.
const MaxDocumentFiles = 1000

// Keep limits the versions of a document. A zero field sets no limit. The newest version
// always remains.
type Keep struct {
	Versions int           `json:"versions,omitzero"`
	For      time.Duration `json:"for,omitzero"`
}

var fileName = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9._+=,@%!-]{0,199}$`)

// CheckFileName returns an error unless an action may name the file. It rejects paths, and
// names that a shell or a program could take for something else. The host refuses a plan with
// such a name, so leave these files out.
//
// A plugin need not know which files are protected. If an action names a log, queue, error log,
// key or configuration file, such as AMQERR01.LOG, the host keeps that file, reports it, and
// performs the rest of the action.
func CheckFileName(name string) error {
	if !fileName.MatchString(name) {
		return fmt.Errorf("%q is not a plain file name: it must begin with a letter, a digit or _, and may also contain .+=,@%%!-", name)
	}
	return nil
}
