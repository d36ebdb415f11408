package ibmi

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"regexp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// mostText is how many characters the text of an object has (CL, parameter
// TEXT).
const mostText = 50

// ownSaveFile is the form of the names that only mqhk gives to save files.
var ownSaveFile = regexp.MustCompile(`^MQHK[A-Z2-7]{6}$`)

// saveFileName gives the name of a receiver's save file: MQHK and six
// characters of a hash over queue manager, library and name. It is the same
// each time, so that what a killed run has left is found and may go; it is not
// the receiver's own name, which a site may give to a save file of its own, and
// which the receivers of other queue managers have too.
func saveFileName(id recovery.SegmentID) string {
	sum := sha256.Sum256([]byte(id.QueueManager + "\x00" + id.Library + "\x00" + id.Name))
	return "MQHK" + base32.StdEncoding.EncodeToString(sum[:5])[:6]
}

// saveFileText says for people what a save file holds: "mqhk: LIBRARY/RECEIVER
// of QUEUEMANAGER". A long name of a queue manager is cut.
func saveFileText(id recovery.SegmentID) string {
	text := []rune(fmt.Sprintf("mqhk: %s/%s of %s", id.Library, id.Name, id.QueueManager))
	return string(text[:min(mostText, len(text))])
}

// SaveFile is a receiver's save file with the commands that have to do with it.
type SaveFile struct {
	file                          cl.Qualified
	Create, Save, Restore, Delete plugins.Command
}

// saveFileFor gives a receiver the save file that is its own, in the library of a
// store.
func saveFileFor(id recovery.SegmentID, store connect.Store) (SaveFile, error) {
	switch {
	case store.Kind == "external":
		return SaveFile{}, connect.ErrExternalStore
	case store.Library == "":
		return SaveFile{}, connect.ErrNoLibrary
	}
	file := cl.Qualified{Library: store.Library, Name: saveFileName(id)}
	names := []string{id.Name}
	create, err1 := cl.CreateSaveFile(file, saveFileText(id))
	save, err2 := cl.SaveReceivers(id.Library, names, file)
	restore, err3 := cl.RestoreReceivers(id.Library, names, file)
	remove, err4 := cl.DeleteFile(file)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return SaveFile{}, err
	}
	return SaveFile{file, statement(id, create), statement(id, save), statement(id, restore), statement(id, remove)}, nil
}

// DeleteReceiver makes all checks of the system, but for a receiver that the
// policy lets go unsaved: its inquiry CPA7025 is answered before it is asked,
// or the job would wait for a reply (case 6).
func deleteReceiver(id recovery.SegmentID, unsaved bool) (plugins.Command, error) {
	var options []cl.DeleteOption
	if unsaved {
		options = append(options, cl.IgnoreInquiry)
	}
	command, err := cl.DeleteReceiver(id.Library, id.Name, options...)
	return statement(id, command), err
}

func statement(id recovery.SegmentID, command cl.Command) plugins.Command {
	return plugins.Command{Language: mq.CL, QueueManager: id.QueueManager, Text: command.String()}
}
