package os400

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// ID identifies an object in a library.
type ID struct{ Library, Name string }

// String returns "LIBRARY/NAME".
func (id ID) String() string { return id.Library + "/" + id.Name }

// Options configures a [System].
type Options struct {
	// Disk holds the files of the system. A read-only disk results in a read-only system.
	Disk fsys.FS
	// Now returns the system time in the system's zone. It can go backward.
	Now func() time.Time
	// NoSync disables syncing to disk. It is for temporary systems that need not survive
	// a crash.
	NoSync bool
	// Exits are the programs, by LIBRARY/NAME, that may be registered to run before a
	// receiver is deleted (exit point QIBM_QJO_DLT_JRNRCV).
	Exits map[string]ExitProgram
}

// ExitProgram is a user program that the system calls before it deletes a receiver. It
// reports whether the receiver may be deleted. An error counts as a veto.
type ExitProgram func(s *System, r Receiver) (bool, error)

// Settings holds the stored properties of a system.
type Settings struct {
	// Name is the system name, 1 to 8 characters.
	Name string
	// SixDigits makes generated receiver names count in six digits, as in MQ V6:
	// AMQA099999 is followed by AMQA100000, and AMQA999999 by AMQA000000. Otherwise they
	// count in the last five digits only, as in MQ 9.x: AMQA099999 is followed by
	// AMQA000000.
	SixDigits bool
	// Capacity is the size of the system's disk space (auxiliary storage pool, ASP) in
	// bytes, or 0 for no limit.
	Capacity int64
}

// Status is the status of a receiver, as the SQL services report it.
type Status string

// The receiver statuses.
const (
	Attached Status = "ATTACHED"
	Online   Status = "ONLINE"  // detached, not saved since
	Saved    Status = "SAVED"   // saved after detach
	Freed    Status = "FREED"   // saved, and its storage freed: no data
	Partial  Status = "PARTIAL" // restored from a save made while attached
	Empty    Status = "EMPTY"   // never attached
)

// Number is the number of a receiver in its journal's directory, which is the list of the
// journal's receivers. A chain is an unbroken run of receivers, and Place is the
// receiver's position in its chain, from 1. IBM i shows the number as five digits: 02015
// is place 15 in chain 2.
type Number struct{ Chain, Place int }

// Receiver describes a journal receiver. Times are in the system's zone, have a
// resolution of one second, and are zero if the event has not happened.
type Receiver struct {
	ID
	Journal   ID
	Number    Number // zero if the receiver is in no directory
	Status    Status
	Damaged   bool  // IBM i reports the damage as CPF8136
	Threshold int64 // size in KB at which the journal switches to a new receiver
	Attach    time.Time
	Detach    time.Time
	Save      time.Time
	// First and Last are the sequence numbers of the oldest and newest entry, or zero if
	// there are no entries.
	First, Last uint64
	Previous    ID // zero if there is none
	Next        ID
	// Associated is set if the receiver is part of a chain, so that its entries can be
	// read. It is false for a restored receiver whose successor is missing.
	Associated bool
	// Start is the log position of the first entry, or zero if no writer has started to
	// write to the receiver. End is the position after the last entry, or zero while the
	// receiver is being written.
	Start, End wal.LSN
	// LockedBy names the jobs that hold a lock on the receiver.
	LockedBy []string
	// Behind is set if a remote journal has not yet received all entries.
	Behind bool
	// Size is the storage used, in bytes.
	Size int64
}

// Entries returns the number of entries.
func (r Receiver) Entries() uint64 {
	if r.First == 0 {
		return 0
	}
	return r.Last - r.First + 1
}

// JournalSpec holds the parameters of CRTJRN (create journal).
type JournalSpec struct {
	ID
	// First is the receiver to create and attach, such as AMQA000000.
	First ID
	// Threshold is the receiver threshold in KB, from 1 to 1000000000.
	Threshold int64
	// UserManaged is MNGRCV(*USER): the system does not attach receivers.
	UserManaged bool
	// DeleteReceivers is DLTRCV(*YES): the system deletes detached receivers
	// automatically.
	DeleteReceivers bool
	// SizeOption is RCVSIZOPT without the asterisk: MAXOPT1 to MAXOPT3, or empty. It
	// determines the maximum sequence number.
	SizeOption string
	// MessageQueue receives the journal's messages. The default is QSYS/QSYSOPR.
	MessageQueue ID
}

// Journal describes a journal.
type Journal struct {
	JournalSpec
	Remote bool // a remote journal, which cannot be written locally
	// Attached is the attached receiver.
	Attached ID
	// Suspended is set if the system stopped attaching receivers because a receiver with
	// the next generated name exists (CPI70E3). The attached receiver grows until a user
	// attaches another.
	Suspended bool
	// NextSequence is the sequence number of the next entry as of the last receiver
	// change.
	NextSequence uint64
	Remotes      []Remote
}

// MaxSequence returns the highest sequence number that the journal allows.
func (j Journal) MaxSequence() uint64 {
	switch j.SizeOption {
	case "MAXOPT1", "MAXOPT2":
		return 9_999_999_999
	case "MAXOPT3":
		return 18_446_744_073_709_551_600
	default:
		return 2_147_483_136
	}
}

// Remote describes a remote journal to which a local journal is replicated.
type Remote struct {
	ID
	Database string // relational database name of the remote system
	Active   bool
	Sync     bool   // synchronous delivery
	Behind   uint64 // entries not yet received
}

// Change holds the parameters of CHGJRN (change journal). A nil or empty field leaves
// that property of the journal unchanged.
type Change struct {
	// Receiver is the receiver to attach: "*GEN" for a new receiver with a generated
	// name, or the name of an empty receiver in Library.
	Receiver string
	Library  string
	Reset    bool // SEQOPT(*RESET): restart the sequence numbers at 1

	UserManaged     *bool
	DeleteReceivers *bool
	MessageQueue    *ID
}

// Writer is the program that writes a journal. Its methods are called with no system lock
// held.
type Writer interface {
	// Change makes the writer switch to the receiver that [Log.NextSegment] returns, as
	// CHGJRN does.
	Change(ctx context.Context) error
	// Entries returns the number of entries in the attached receiver.
	Entries() uint64
}

// MessageKind is the type of a message on a queue.
type MessageKind string

// The message types, as MESSAGE_QUEUE_INFO reports them.
const (
	Informational MessageKind = "INFORMATIONAL"
	Inquiry       MessageKind = "INQUIRY"
	Reply         MessageKind = "REPLY"
)

// Message is a message on a queue.
type Message struct {
	Key        uint64 // unique on the system; assigned by Send
	ID         string // for example AMQ7460
	Kind       MessageKind
	Severity   int
	Sent       time.Time
	Text       string
	Help       string // second-level text
	Tokens     string // substitution data
	Job        string // the sending job, for example 123456/QMQM/AMQALMPX
	User       string
	Program    string
	InquiryKey uint64 `json:"Of"` // for a reply, the key of the inquiry
	Answered   bool   // for an inquiry, whether it was answered
}

// Job is the job that runs a command.
type Job struct {
	Name string // NUMBER/USER/NAME
	User string
	// Inquiries determines how the job's inquiries (messages that need a reply) are
	// answered.
	Inquiries InquiryReply
}

// InquiryReply is the value of the job attribute INQMSGRPY (inquiry message reply).
type InquiryReply string

// The INQMSGRPY values. The zero value means *RQD.
const (
	ReplyRequired InquiryReply = "*RQD"     // wait for an operator (MSGW)
	ReplyDefault  InquiryReply = "*DFT"     // the default reply of the message
	ReplyList     InquiryReply = "*SYSRPYL" // the system reply list (ADDRPYLE)
)

// DeleteOptions is the DLTOPT parameter of DLTJRNRCV (delete journal receiver). The
// options skip, in order, the inquiries, the check of remote (target) journals and the
// exit programs.
type DeleteOptions struct{ IgnoreInquiry, IgnoreTargets, IgnoreExits bool }

// SaveOptions holds optional parameters of SAVOBJ (save object).
type SaveOptions struct {
	Free  bool // STG(*FREE): delete the data of detached receivers after saving it
	Clear bool // CLEAR(*ALL): overwrite the save file
	// NoHistory is UPDHST(*NO): the save time and status are not updated, except for
	// receivers that are freed.
	NoHistory bool
}

// ObjectTypes selects the types of objects to save or restore. OBJTYPE(*ALL) sets both
// fields.
type ObjectTypes struct{ Receivers, Journals bool }

// SaveFile describes a save file and its contents.
type SaveFile struct {
	ID
	Library string // source library; empty if the file is empty
	Time    time.Time
	Objects []SavedObject
	Size    int64
}

// SavedObject is an object in a save file.
type SavedObject struct {
	Name string
	Type string // *JRNRCV or *JRN
	// Receiver is the receiver at the time of the save, or nil for a journal.
	Receiver *Receiver
	Size     int64
}

// WaitingJob is a job that is waiting for the reply to an inquiry (status MSGW). It holds
// a lock on the receiver that it is deleting.
type WaitingJob struct {
	Job      Job
	Key      uint64 // key of the inquiry on QSYS/QSYSOPR
	Receiver ID     // receiver being deleted
	Options  DeleteOptions
}

// ReplyEntry is an entry of the system reply list, which answers inquiries automatically.
type ReplyEntry struct {
	Sequence int
	Message  string
	Reply    string
}

// Storage is the size and usage of the system ASP in bytes. Total is 0 if there is no
// limit.
type Storage struct{ Total, Used, Free int64 }
