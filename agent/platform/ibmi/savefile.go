package ibmi

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"regexp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// maxTextLength is the limit of the CL parameter TEXT, in characters.
const maxTextLength = 50

// reservedSaveFileName matches the names that mqhk reserves for its save files.
var reservedSaveFileName = regexp.MustCompile(`^MQHK[A-Z2-7]{6}$`)

// saveFileName returns MQHK followed by six characters of a hash of id. The name is
// deterministic, so that a later run can delete a leftover. The receiver's own name would
// collide with the site's save files and with receivers of other queue managers.
func saveFileName(id recovery.SegmentID) string {
	sum := sha256.Sum256([]byte(id.QueueManager + "\x00" + id.Library + "\x00" + id.Name))
	return "MQHK" + base32.StdEncoding.EncodeToString(sum[:5])[:6]
}

// saveFileText returns the description of a save file, truncated if necessary.
func saveFileText(id recovery.SegmentID) string {
	text := []rune(fmt.Sprintf("mqhk: %s/%s of %s", id.Library, id.Name, id.QueueManager))
	return string(text[:min(maxTextLength, len(text))])
}

// checkSaveFile is a receiver's save file and the commands that use it.
type saveFile struct {
	name                          cl.Qualified
	create, save, restore, delete plugins.Command
}

// saveFileFor returns the save file of a receiver in the store's library.
func saveFileFor(id recovery.SegmentID, store connect.Store) (saveFile, error) {
	switch {
	case store.Kind == "external":
		return saveFile{}, connect.ErrExternalStore
	case store.Library == "":
		return saveFile{}, connect.ErrNoLibrary
	}
	file := cl.Qualified{Library: store.Library, Name: saveFileName(id)}
	names := []string{id.Name}
	create, err1 := cl.CreateSaveFile(file, saveFileText(id))
	save, err2 := cl.SaveReceivers(id.Library, names, file)
	restore, err3 := cl.RestoreReceivers(id.Library, names, file)
	remove, err4 := cl.DeleteFile(file)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return saveFile{}, err
	}
	return saveFile{file, newCommand(id, create), newCommand(id, save), newCommand(id, restore), newCommand(id, remove)}, nil
}
