package os400

import (
	"fmt"

	"github.com/mqhk/mqhk/core/sim/ibmi/msgtable"
)

// Error is an escape message: the IBM i form of an error, with which the system rejects a
// command.
type Error struct {
	ID     string // for example CPF7022
	Text   string
	Object ID    // the object concerned, if any
	Err    error // underlying cause, if any
}

// Error returns the message as a user sees it: "CPF7022: text". The cause is internal to
// the simulator and is available only through Unwrap.
func (e *Error) Error() string { return e.ID + ": " + e.Text }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Escape builds the escape message with the given ID from its template in package
// msgtable. The placeholders of the template (substitution variables) are filled with the
// object's name and library, each if not empty, followed by args. An argument that is an
// error also becomes the cause.
func Escape(id string, object ID, args ...any) *Error {
	e := &Error{ID: id, Object: object}
	for i, arg := range args {
		if err, ok := arg.(error); ok {
			e.Err, args[i] = err, err.Error()
		}
	}
	e.Text = msgtable.Lookup(id).Fill(substitutionVariables(object, args)...)
	return e
}

func substitutionVariables(object ID, args []any) []any {
	all := []any{}
	if object.Name != "" {
		all = append(all, object.Name)
	}
	if object.Library != "" {
		all = append(all, object.Library)
	}
	return append(all, args...)
}

// newMessage is like [Escape] but builds a message for a message queue. The message is an
// inquiry, which asks for a reply, if its template has a default reply. Its Tokens, the
// raw message data, are the object's name and library, each padded to 10 characters.
func newMessage(id string, object ID, args ...any) Message {
	template := msgtable.Lookup(id)
	kind := Informational
	if template.Reply != "" {
		kind = Inquiry
	}
	return Message{
		ID: id, Kind: kind, Severity: template.Severity, Text: template.Fill(substitutionVariables(object, args)...),
		Tokens: fmt.Sprintf("%-10s%-10s", object.Name, object.Library), User: "QSYS", Program: "QJOURNAL",
	}
}

func notFound(id ID, kind string) *Error { return Escape("CPF9801", id, kind) }

// Reason is the reason code of CPA7090 (entry not journaled).
type Reason int

// The reason codes that the simulator uses.
const (
	NoStorage         Reason = 1
	SequenceExhausted Reason = 4
)

func (r Reason) description() string {
	switch r {
	case NoStorage:
		return "there is no storage left"
	case SequenceExhausted:
		return "the sequence number is at its maximum"
	}
	return "unknown"
}

// NotJournaled builds CPA7090, which reports that an entry could not be written to the
// attached receiver. Substitution variables 1 to 3 are the journal, its library and the
// reason code; 4 to 7 are unused; 8 and 9 are the receiver and its library. cause may be
// nil.
func NotJournaled(journal, receiver ID, reason Reason, cause error) *Error {
	e := Escape("CPA7090", journal, int(reason), "", "", "", "", receiver.Name, receiver.Library, reason.description())
	e.Err = cause
	return e
}
