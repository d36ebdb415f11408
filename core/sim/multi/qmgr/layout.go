package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// fileLayout maps MQ objects, such as queues and channels, to files below the queue
// manager's data directory. See the IBM topic "Directory structure on AIX and Linux
// systems".
type fileLayout struct{}

var _ engine.FileLayout = fileLayout{}

// checkpointFile records where in the log restart begins. It is part of the data
// directory, so a restored data backup can be rolled forward with newer logs.
const checkpointFile = "amqalchk.fil"

// objectDirs maps object kinds to directories. Any other kind uses its own name.
var objectDirs = map[engine.Kind]string{
	engine.Queue:          "queues",
	objects.RemoteQueue:   "queues",
	objects.AliasQueue:    "queues",
	objects.ModelQueue:    "queues",
	objects.Process:       "procdef",
	objects.Namelist:      "namelist",
	objects.Channel:       "channel",
	objects.ClientChannel: "clntconn",
	objects.Listener:      "listener",
	objects.Service:       "services",
	objects.Topic:         "topic",
	objects.AuthInfo:      "authinfo",
	objects.CommInfo:      "comminfo",
	objects.QueueManager:  "qmanager",
	objects.Catalogue:     "qmanager",
	objects.SyncFile:      "channel",

	objects.ClientChannelTable: "@ipcc",
	objects.Subscription:       "subscription",
}

// singletonFiles holds the file names of objects that exist once per queue manager.
var singletonFiles = map[engine.Kind]string{
	objects.QueueManager: "QMANAGER",
	objects.Catalogue:    "QMQMOBJCAT",
	objects.SyncFile:     "AMQRSYNA.DAT",

	objects.ClientChannelTable: "AMQCLCHL.TAB",
}

// otherDirs lists further directories that must exist for a start, even if they are
// empty. A backup that omits empty directories is therefore unusable.
var otherDirs = []string{"errors", "ssl", "startprm", "plugcomp", "@ipcc", "@qmpersist", "shmem"}

// Object returns the file of an object, such as queues/QL!A/q or procdef/P. Each queue
// has its own directory. The file name in that directory depends on the queue type, so
// that a restored file of a local queue is not mistaken for that of a newer remote queue
// with the same name.
func (fileLayout) Object(ref engine.Ref) string {
	if name, ok := singletonFiles[ref.Kind]; ok {
		return objectDirs[ref.Kind] + "/" + name
	}
	name := mqini.MangledName(ref.Name)
	dir, ok := objectDirs[ref.Kind]
	switch {
	case !ok:
		return string(ref.Kind) + "/" + name
	case dir != "queues":
		return dir + "/" + name
	case ref.Kind == engine.Queue:
		return "queues/" + name + "/q"
	}
	return "queues/" + name + "/" + string(ref.Kind)
}

// Control returns the name of the engine's control file, which here is checkpointFile.
func (fileLayout) Control() string { return checkpointFile }

// Dirs returns the directories that must exist.
func (fileLayout) Dirs() []string {
	dirs := append([]string{}, otherDirs...)
	seen := map[string]bool{}
	for _, kind := range kindsWithDirs {
		if dir := objectDirs[kind]; !seen[dir] {
			seen[dir] = true
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// kindsWithDirs lists the kinds in the order in which crtmqm creates their directories.
var kindsWithDirs = []engine.Kind{
	objects.AuthInfo, objects.Channel, objects.ClientChannel, objects.CommInfo, objects.Listener, objects.Namelist, objects.Process,
	objects.QueueManager, engine.Queue, objects.Service, objects.Topic, objects.Subscription,
}

// maxNameLength is MQ_Q_MGR_NAME_LENGTH.
const maxNameLength = 48

// checkName accepts the names that crtmqm does: 1 to 48 letters, digits and . / _ %.
func checkName(name string) error {
	if name == "" || len(name) > maxNameLength {
		return fmt.Errorf("%w: %q", ErrInvalidName, name)
	}
	for _, c := range []byte(name) {
		letter := c|0x20 >= 'a' && c|0x20 <= 'z' // bit 0x20 converts to lower case
		if !letter && !strings.ContainsRune("0123456789./_%", rune(c)) {
			return fmt.Errorf("%w: %q", ErrInvalidName, name)
		}
	}
	return nil
}

// maxDirSuffix is the highest number that crtmqm appends to a directory name.
const maxDirSuffix = 9

// DirectoryFor returns the name of a queue manager's directory below qmgrs and log. It
// replaces "." with "!" and "/" with "&", and appends .000 to .009 if the name is taken.
// See the IBM topic "IBM MQ file names".
func DirectoryFor(name string, isTaken func(string) bool) (string, error) {
	base := mqini.MangledName(name)
	if !isTaken(base) {
		return base, nil
	}
	for n := range maxDirSuffix + 1 {
		if directory := fmt.Sprintf("%s.%03d", base, n); !isTaken(directory) {
			return directory, nil
		}
	}
	return "", fmt.Errorf("%w: directories %s to %s.%03d are in use", ErrExists, base, base, maxDirSuffix)
}

// ObjectFile is the file of an object, as the command dspmqfls (display file names) shows
// it.
type ObjectFile struct {
	Ref engine.Ref
	// Name is the file name, relative to the data directory.
	Name string
}

// ObjectFiles returns the files of the selected objects. For an ended queue manager it
// lists the files on disk, always including that of the queue manager object. It returns
// [ErrObjectType] for an unknown type.
func (m *Manager) ObjectFiles(selection Selection) ([]ObjectFile, error) {
	kinds, ok := objects.ByTypeName(selection.Type)
	if !ok {
		return nil, fmt.Errorf("%w: %q", ErrObjectType, selection.Type)
	}
	if snap := m.snapshot(); snap != nil {
		var files []ObjectFile
		for _, object := range snap.Objects {
			if slices.Contains(kinds, object.Ref.Kind) && selection.matchesName(object.Ref) {
				files = append(files, ObjectFile{object.Ref, fileLayout{}.Object(object.Ref)})
			}
		}
		return files, nil
	}
	return m.listObjectFiles(kinds, selection)
}

// listObjectFiles lists the matching files in the directories of the given kinds.
func (m *Manager) listObjectFiles(kinds []engine.Kind, selection Selection) ([]ObjectFile, error) {
	var files []ObjectFile
	for _, kind := range kinds {
		if kind == objects.QueueManager {
			if ref := m.managerRef(); selection.matchesName(ref) {
				files = append(files, ObjectFile{ref, fileLayout{}.Object(ref)})
			}
			continue
		}
		// Find the directory of this kind from the path of an arbitrary object, X.
		dir := path.Dir(fileLayout{}.Object(engine.Ref{Kind: kind, Name: "X"}))
		if objectDirs[kind] == "queues" {
			dir = "queues"
		}
		names, err := m.disk().List(m.path(dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, name := range names {
			ref := engine.Ref{Kind: kind, Name: strings.NewReplacer("!", ".", "&", "/").Replace(name)} // undo mqini.MangledName
			if file := (fileLayout{}).Object(ref); selection.matchesName(ref) && m.fileExists(m.path(file)) {
				files = append(files, ObjectFile{ref, file})
			}
		}
	}
	return files, nil
}
