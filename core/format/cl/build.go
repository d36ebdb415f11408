package cl

import (
	"errors"
	"fmt"
)

// DeleteOption disables one of the checks of DLTJRNRCV, the command that deletes a
// journal receiver.
type DeleteOption string

// The options of DLTJRNRCV. DeleteReceiver rejects other values, because IBM i would fail
// with the general message CPF0006 (errors in command), which hides the real cause.
const (
	IgnoreInquiry      DeleteOption = "*IGNINQMSG"  // do not ask for confirmation if the receiver was never saved (CPA7025) or a remote journal is inactive (CPA705E)
	IgnoreTargets      DeleteOption = "*IGNTGTRCV"  // do not check that remote journals have full copies
	IgnoreExitPrograms DeleteOption = "*IGNEXITPGM" // skip exit programs; needs the special authorities *ALLOBJ and *SECADM
)

// maxObjects is the maximum number of names in the OBJ parameter of SAVOBJ and RSTOBJ.
const maxObjects = 300

// DeleteReceiver returns DLTJRNRCV JRNRCV(library/name) with the given options, or
// DLTOPT(*NONE). Generic names (wildcards such as AMQA*) are rejected. Callers must
// delete receivers oldest first and stop at the first failure.
func DeleteReceiver(library, name string, options ...DeleteOption) (Command, error) {
	receiver, err := objectValue(library, name)
	if err != nil {
		return Command{}, fmt.Errorf("deleting a journal receiver: %w", err)
	}
	optionValues := words("*NONE")
	if len(options) > 0 {
		optionValues = nil
	}
	for _, option := range options {
		switch option {
		case IgnoreInquiry, IgnoreTargets, IgnoreExitPrograms:
			optionValues = append(optionValues, Value{Text: string(option)})
		default:
			return Command{}, fmt.Errorf("deleting a journal receiver: unknown DLTJRNRCV option %q", option)
		}
	}
	return Command{Name: "DLTJRNRCV", Params: []Param{
		{Keyword: "JRNRCV", Values: []Value{receiver}},
		{Keyword: "DLTOPT", Values: optionValues},
	}}, nil
}

// CreateSaveFile returns CRTSAVF FILE(library/name) TEXT('text'), which creates an empty
// save file (IBM i's archive file) for [SaveReceivers]. text is an optional description
// of up to 50 printable ASCII characters. The command fails with CPF7302 if the file
// exists.
func CreateSaveFile(file Qualified, text string) (Command, error) {
	name, nameErr := objectValue(file.Library, file.Name)
	if err := errors.Join(nameErr, checkDescription(text)); err != nil {
		return Command{}, fmt.Errorf("creating a save file: %w", err)
	}
	params := []Param{{Keyword: "FILE", Values: []Value{name}}}
	if text != "" {
		params = append(params, Param{Keyword: "TEXT", Values: []Value{{Kind: Text, Text: text}}})
	}
	return Command{Name: "CRTSAVF", Params: params}, nil
}

// checkDescription validates the description of an object, the CL parameter TEXT: at most
// 50 characters that every system can display.
func checkDescription(description string) error {
	if len(description) > 50 {
		return fmt.Errorf("invalid description %q: must have at most 50 characters", description)
	}
	for _, c := range description {
		if c < ' ' || c > '~' {
			return fmt.Errorf("invalid description %q: %q is not allowed", description, c)
		}
	}
	return nil
}

// SaveReceivers returns a SAVOBJ command that saves 1 to 300 receivers of one library to
// a save file. STG(*KEEP) leaves the contents of the receivers on disk. UPDHST(*NO)
// leaves their save history unchanged; otherwise they would count as saved even if the
// save file never reaches a store.
func SaveReceivers(library string, names []string, file Qualified) (Command, error) {
	saveFile, err := checkSaveArgs(library, names, file)
	if err != nil {
		return Command{}, fmt.Errorf("saving journal receivers: SAVOBJ: %w", err)
	}
	return Command{Name: "SAVOBJ", Params: []Param{
		{Keyword: "OBJ", Values: words(names...)},
		{Keyword: "LIB", Values: words(library)},
		{Keyword: "DEV", Values: words("*SAVF")},
		{Keyword: "OBJTYPE", Values: words("*JRNRCV")},
		{Keyword: "SAVF", Values: []Value{saveFile}},
		{Keyword: "STG", Values: words("*KEEP")},
		{Keyword: "UPDHST", Values: words("*NO")},
	}}, nil
}

// DeleteFile returns DLTF FILE(library/name), which deletes a save file and its contents.
// Use it only for files that mqhk created.
func DeleteFile(file Qualified) (Command, error) {
	name, err := objectValue(file.Library, file.Name)
	if err != nil {
		return Command{}, fmt.Errorf("deleting a save file: %w", err)
	}
	return Command{Name: "DLTF", Params: []Param{{Keyword: "FILE", Values: []Value{name}}}}, nil
}

// RestoreReceivers returns an RSTOBJ command that restores 1 to 300 receivers from a save
// file to their original library. Restoring to another library fails with CPF707F.
func RestoreReceivers(library string, names []string, file Qualified) (Command, error) {
	saveFile, err := checkSaveArgs(library, names, file)
	if err != nil {
		return Command{}, fmt.Errorf("restoring journal receivers: RSTOBJ: %w", err)
	}
	return Command{Name: "RSTOBJ", Params: []Param{
		{Keyword: "OBJ", Values: words(names...)},
		{Keyword: "SAVLIB", Values: words(library)},
		{Keyword: "DEV", Values: words("*SAVF")},
		{Keyword: "OBJTYPE", Values: words("*JRNRCV")},
		{Keyword: "SAVF", Values: []Value{saveFile}},
	}}, nil
}

// checkSaveArgs validates the names for SAVOBJ or RSTOBJ and returns the save file as a
// value.
func checkSaveArgs(library string, names []string, file Qualified) (Value, error) {
	if len(names) == 0 || len(names) > maxObjects {
		return Value{}, fmt.Errorf("need 1 to %d receiver names, got %d", maxObjects, len(names))
	}
	value, err := objectValue(file.Library, file.Name)
	errs := []error{err, CheckName(library)}
	for _, name := range names {
		errs = append(errs, CheckName(name))
	}
	return value, errors.Join(errs...)
}

// GenerateReceiver returns CHGJRN JRN(library/journal) JRNRCV(*GEN), which attaches a new
// receiver. Run it before recording images, so that they are written to the new receiver.
func GenerateReceiver(library, journal string) (Command, error) {
	name, err := objectValue(library, journal)
	if err != nil {
		return Command{}, fmt.Errorf("attaching a new journal receiver: %w", err)
	}
	return Command{Name: "CHGJRN", Params: []Param{
		{Keyword: "JRN", Values: []Value{name}},
		{Keyword: "JRNRCV", Values: words("*GEN")},
	}}, nil
}

// RecordImages returns RCDMQMIMG, which records media images of all objects of a queue
// manager. DSPJRNDTA(*YES) makes it also take a checkpoint and report the recovery points
// in messages AMQ7460 and AMQ7462. The name is quoted if CL would otherwise change or
// misread it.
func RecordImages(queueManager string) (Command, error) {
	if err := checkQueueManager(queueManager); err != nil {
		return Command{}, fmt.Errorf("recording media images: %w", err)
	}
	return Command{Name: "RCDMQMIMG", Params: []Param{
		{Keyword: "OBJ", Values: words("*ALL")},
		{Keyword: "OBJTYPE", Values: words("*ALL")},
		{Keyword: "MQMNAME", Values: []Value{characterValue(queueManager)}},
		{Keyword: "DSPJRNDTA", Values: words("*YES")},
	}}, nil
}

// RunMQSC returns RUNMQSC, which reads MQSC commands from standard input.
func RunMQSC(queueManager string) (Command, error) {
	if err := checkQueueManager(queueManager); err != nil {
		return Command{}, err
	}
	return Command{Library: "QMQM", Name: "RUNMQSC", Params: []Param{{Keyword: "MQMNAME", Values: []Value{characterValue(queueManager)}}}}, nil
}

// objectValue validates both names and returns library/name.
func objectValue(library, name string) (Value, error) {
	if err := errors.Join(CheckName(library), CheckName(name)); err != nil {
		return Value{}, err
	}
	return Value{Text: Qualified{library, name}.String()}, nil
}

// characterValue returns text unquoted if CL would read it unchanged, and quoted
// otherwise. For example, QM.1 needs no quotes, but qm1 does, because CL would convert it
// to upper case.
func characterValue(text string) Value {
	for i, c := range text {
		isUpper := 'A' <= c && c <= 'Z'
		isDigitOrSymbol := '0' <= c && c <= '9' || c == '.' || c == '_'
		if !isUpper && (i == 0 || !isDigitOrSymbol) {
			return Value{Kind: Text, Text: text}
		}
	}
	return Value{Text: text}
}

// words returns an unquoted [Word] value for each text.
func words(texts ...string) []Value {
	values := make([]Value, len(texts))
	for i, text := range texts {
		values[i] = Value{Text: text}
	}
	return values
}
