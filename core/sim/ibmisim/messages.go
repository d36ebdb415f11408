package ibmisim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
)

// texts maps a message ID to its text. &1, &2 and so on stand for values. Most texts were
// written for the simulator; docs/development/evidence.md says which messages a source confirms. IDs
// that start with SIM exist only here.
var texts = map[string]string{
	"AMQ7048": "The queue manager name is missing or not valid: &1.",
	"AMQ7432": "Journal entry of &1, needed for &2, is not available: &3.",
	"AMQ7460": "Startup journal information: the oldest entry needed is of &1, receiver &2 in library &3.",
	"AMQ7461": "Object &1, type &2, was re-created.",
	"AMQ7462": "Media recovery journal information: the oldest entry needed is of &1, receiver &2 in library &3.",
	"AMQ7472": "Object &1, type &2, is damaged.",
	"AMQ8003": "Queue manager &1 started.",
	"AMQ8004": "Queue manager &1 ended.",
	"AMQ8010": "Queue manager &1 runs already.",
	"AMQ8118": "Queue manager &1 does not exist.",
	"AMQ8135": "Not authorized.",
	"AMQ8146": "Queue manager &1 is not available.",
	"AMQ8147": "Object &1 not found.",
	"AMQ8149": "Object &1 damaged.",
	"AMQ8478": "Standby queue manager.",
	"CPA4067": "Save file &1 in &2 already contains data. (C G) It was answered with C; CLEAR(*ALL) replaces the data.",
	"CPA7025": "Receiver &1 in &2 never fully saved. (I C)",
	"CPA705E": "Receiver &1 in &2 is attached to an inactive remote journal. (I C)",
	"CPA7090": "Entry not journaled to journal &1 in &2, receiver &3 in &2. Reason code &4. (C R)",
	"CPC1125": "Job &1 ended.",
	"CPC1126": "Job &1 changed.",
	"CPC2102": "Library &1 created.",
	"CPC2191": "Object &1 type *&2 deleted.",
	"CPC2201": "Authority &1 to object &2 given to user &3.",
	"CPC2202": "Authority &1 to object &2 taken from user &3.",
	"CPC2204": "User profile &1 created.",
	"CPC2205": "User profile &1 changed.",
	"CPC2437": "Reply sent.",
	"CPC3703": "&1 restored.",
	"CPC3722": "&1 saved.",
	"CPC3CD1": "Exit program &1 added to QIBM_QJO_DLT_JRNRCV.",
	"CPC3CD2": "Exit program &1 removed from QIBM_QJO_DLT_JRNRCV.",
	"CPC7013": "Journal &1 changed: &2.",
	"CPC7301": "File &1 created.",
	"CPD0020": "The text is not CL: &1.",
	"CPD0030": "Command &1 in library &2 not found.",
	"CPD0031": "Command &1 takes &2 at most.",
	"CPD0032": "Not authorized to command &1 in library &2.",
	"CPD0041": "Parameter &1 is given more than once.",
	"CPD0043": "Keyword &1 not valid for this command.",
	"CPD0071": "Parameter &1 required.",
	"CPD0084": "Value of parameter &1 not valid: &2. It takes &3.",
	"CPF0006": "Errors occurred in command: &1.",
	"CPF1321": "Job &1 not found.",
	"CPF2105": "Object &1 in &2 type *&3 not found.",
	"CPF2111": "Library &1 already exists.",
	"CPF2117": "&1 of type *JRNRCV deleted, &2 not deleted.",
	"CPF2182": "Not authorized to library &1.",
	"CPF2189": "Not authorized to object &1 in &2 type *&3.",
	"CPF2204": "User profile &1 not found.",
	"CPF2214": "User profile &1 already exists.",
	"CPF2422": "Reply &1 not valid for message &2: it takes &3.",
	"CPF2557": "Message queue &1 has no inquiry that waits for a reply.",
	"CPF3707": "Save file &1 in &2 contains no data.",
	"CPF3770": "No objects saved or restored for library &1.",
	"CPF3771": "&1 saved from &2. &3 not saved or not freed: &4.",
	"CPF3773": "&1 restored. &2 not restored to &3 because they already exist: &4.",
	"CPF3782": "File &1 in &2 is not a save file.",
	"CPF3CDB": "Exit program number &1 not found.",
	"CPF5813": "File &1 in library &2 already exists.",
	"CPF7010": "Object &1 in &2 type *&3 already exists.",
	"CPF7018": "Sequence number of journal &1 in &2 can't be set: &3.",
	"CPF7019": "Sequence number of journal &1 in &2 should be reset: &3.",
	"CPF7020": "Journal receiver &1 in &2 was detached by the system.",
	"CPF7021": "Receiver &1 in &2 not deleted: it is not the first of its chain.",
	"CPF7022": "Receiver &1 in &2 not deleted: it is attached to a journal.",
	"CPF7023": "Receiver &1 in &2 not deleted: an exit program did not allow it: &3.",
	"CPF7024": "Receiver &1 in &2 not deleted: the reply to &3 was C.",
	"CPF705F": "Receiver &1 in &2 not deleted: a remote journal lacks it.",
	"CPF707F": "&1 can't be restored to library &2: it belongs to library &3.",
	"CPF7099": "Threshold of receiver &1 in &2 exceeded: attach a new one.",
	"CPF70E3": "Journal &1 in &2 not changed: &3.",
	"CPF7302": "File &1 not created in library &2.",
	"CPF8136": "Journal receiver &1 in library &2 is damaged.",
	"CPF9801": "Object &1 in library &2 type *&3 not found.",
	"CPF9802": "Not authorized to object &1 in &2 type *&3.",
	"CPF9803": "Cannot allocate object &1 in library &2: &3.",
	"CPF9810": "Library &1 not found.",
	"CPF9820": "Not authorized to use library &1.",
	"CPFA09C": "Not authorized to object: &1.",
	"CPFA0A9": "Object not found: &1.",
	"CPI70E3": "Journal &1 in &2: no new receiver attached, &3 in &2 exists. System management of receivers ended.",
	"CPI70E7": "Sequence number of journal &1 in &2 is near the maximum: &3.",
	"SIM0001": "Transaction &1 of queue manager &2 not found.",
	"SIM0002": "Transaction &1 resolved: &2.",
	"SIM0003": "Remote journal &1 on &2 added.",
	"SIM0006": "Media images of &1 recorded.",
	"SIM0007": "&1 re-created.",
	"SIM0009": "Units of work are open in queue manager &1: a controlled end waits for them. OPTION(*IMMED) backs them out.",
	"SIM0010": "Transaction &1 is not in doubt. Only its application can end it.",
	"SIM0011": "Media images of &1 recorded. Skipped as damaged: &2.",
	"SIM0012": "Queue manager &2: &1 backed out.",
	"SIM0013": "Queue manager &2: &1 in doubt. Use WRKMQMTRN to list and RSVMQMTRN to resolve them.",
	"SIM0014": "Nonpersistent messages were lost. Their number is unknown after an unexpected end.",
	"SIM0015": "Journal &1 is unchanged.",
	"SIM0016": "&1 associated with journal &2.",
	"SIM0018": "&1 is not simulated. Use one of: &2.",
	"SIM0019": "Journal receiver &1 created.",
	"SQL0204": "&1 in &2 type *FILE not found.",
	"SQL0206": "Column or global variable &1 not found.",
}

// severities has the messages on message queues whose severity is not 0.
var severities = map[string]int{
	"AMQ7432": 40, "AMQ7472": 40, "CPF7019": 70, "CPF7099": 80, "CPI70E3": 80, "CPI70E7": 80,
	"CPA7025": inquirySeverity, "CPA705E": inquirySeverity, "CPA7090": inquirySeverity,
}

const inquirySeverity = 99

// helpTexts has the second-level texts.
var helpTexts = map[string]string{
	"AMQ7432": "Restore the journal receivers from that time on and repeat the command.",
	"AMQ7460": "A start of the queue manager reads the journal from this entry on.",
	"AMQ7461": "Give authorities to the object again.",
	"AMQ7462": "To re-create a damaged object the journal is read from this entry on at the earliest.",
	"AMQ7472": "Re-create the object from its media image with RCRMQMOBJ.",
}

// fill returns the text of a message with its values, of which there are at most nine.
func fill(id string, values ...any) string {
	var pairs []string
	for i, value := range values {
		pairs = append(pairs, "&"+strconv.Itoa(i+1), fmt.Sprint(value))
	}
	return strings.NewReplacer(pairs...).Replace(texts[id])
}

// Error is an escape message, with which the system rejects a request.
type Error struct {
	ID, Text string
	cause    error
}

func escape(id string, values ...any) *Error { return &Error{ID: id, Text: fill(id, values...)} }

// Error returns the message as a user sees it: "CPF7022: text".
func (e *Error) Error() string { return e.ID + ": " + e.Text }

// Unwrap returns the error of the engine or disk that the message stands for, if any.
func (e *Error) Unwrap() error { return e.cause }

// message is a message on a message queue. The queue is a file with one line of JSON for
// each message.
type message struct {
	// Key is the number of the line.
	Key                int `json:"-"`
	ID, Text           string
	Sent               time.Time
	Tokens             string // the values, in fields of fixed width
	Job, User, Program string
	InquiryKey         int `json:",omitzero"` // set in a reply
}

func (m message) kind() string {
	switch {
	case m.InquiryKey != 0:
		return "REPLY"
	case severities[m.ID] == inquirySeverity:
		return "INQUIRY"
	}
	return "INFORMATIONAL"
}

// operatorQueue receives all inquiries and the messages about journals.
var operatorQueue = object{"QSYS", "QSYSOPR", "MSGQ"}

// queueCapacity is the number of messages that a queue shows. Older ones have wrapped.
const queueCapacity = 5000

// journalMessage returns a message of the system about an object.
func journalMessage(id, name, library string, values ...any) message {
	return message{
		ID: id, Text: fill(id, append([]any{name, library}, values...)...),
		Tokens: fmt.Sprintf("%-10s%-10s", name, library), User: "QSYS", Program: "QJOURNAL",
	}
}

// send adds a message to a queue, even if the ASP is full.
func (s *System) send(queue object, m message) error {
	m.Sent = s.Now()
	line, err := json.Marshal(m)
	if err != nil {
		return err
	}
	f, err := s.Disk.OpenWrite(queue.file())
	if errors.Is(err, fs.ErrNotExist) {
		f, err = s.Disk.Create(queue.file())
	}
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		// The newline comes first, to end a line that a crash left incomplete.
		_, err = f.WriteAt(append([]byte("\n"), line...), size)
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// messages returns the messages on a queue, oldest first.
func (s *System) messages(queue object) ([]message, error) {
	content, err := fsys.ReadAll(s.Disk, queue.file())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []message
	lines := bytes.Split(content, []byte("\n"))
	for key := max(1, len(lines)-queueCapacity); key < len(lines); key++ {
		if m := (message{Key: key}); json.Unmarshal(lines[key], &m) == nil {
			all = append(all, m)
		}
	}
	return all, nil
}

// isAnswered reports whether one of the messages is the reply to an inquiry.
func isAnswered(inquiry message, messages []message) bool {
	for _, m := range messages {
		if m.InquiryKey == inquiry.Key {
			return true
		}
	}
	return false
}
