package errlog

// Meaning classifies a message by its relevance to recovery. An extent is one file of the
// queue manager's recovery log.
type Meaning uint8

// Meanings of messages.
const (
	Other        Meaning = iota // not relevant
	RestartPoint                // the oldest extent that a restart needs: RECLOG
	MediaPoint                  // the oldest extent that media recovery needs: MEDIALOG
	LogFull
	LogNotFull
	LongTransaction // the log is full because of a long unit of work
	LogTooSmall     // the log is too small for the data rate
	RolledBack      // units of work were rolled back to free log space
	SpaceHeld       // a unit of work or an application kept log space from being freed
	ObjectDamaged
	ObjectRecreated
	ExtentMissing // a required extent was not found
	ExtentCorrupt
	DiskFull       // no space to format the next extent
	LogUnavailable // the log is unusable, so the queue manager cannot start
	LogStatistics  // extents created, reused, deleted
	FileSystemUse  // usage of the data or log file system
	Created        // the queue manager was created, replacing any earlier one of that name
	Starting       // the queue manager is starting and replaying its log
	Started        // the queue manager started
	Ended          // the queue manager ended
	numMeanings
)

// catalogueEntry gives the meaning of a message ID.
type catalogueEntry struct {
	id      string
	meaning Meaning
	subject func(Record) string // returns what the message is about, such as an object or path, so that each subject is counted separately; may be nil
}

// catalogue lists the relevant messages. They are recognized by ID only, because their
// texts and the positions of the values in them vary by release and language. The
// meanings of AMQ7081, AMQ7464, AMQ7486 and AMQ7487 have not been verified on a real system.
var catalogue = []catalogueEntry{
	{"AMQ7467", RestartPoint, nil},
	{"AMQ7468", MediaPoint, nil},
	{"AMQ7463", LogFull, nil},
	{"AMQ7464", LogNotFull, nil},
	{"AMQ7465", LongTransaction, nil},
	{"AMQ7466", LogTooSmall, nil},
	{"AMQ7469", RolledBack, nil},
	{"AMQ7472", ObjectDamaged, subjectText},
	{"AMQ7081", ObjectRecreated, nil},
	{"AMQ7486", SpaceHeld, subjectText},
	{"AMQ7487", SpaceHeld, subjectText},
	{"AMQ6767", ExtentMissing, subjectText},
	{"AMQ6762", ExtentCorrupt, subjectText},
	{"AMQ6708", DiskFull, nil},
	{"AMQ6709", LogFull, nil},
	{"AMQ7017", LogUnavailable, nil},
	{"AMQ7490", LogStatistics, nil},
	{"AMQ5782", FileSystemUse, subjectPath},
	{"AMQ8001", Created, nil},
	{"AMQ7229", Starting, nil},
	{"AMQ7230", Starting, nil},
	{"AMQ7231", Starting, nil},
	{"AMQ7232", Starting, nil},
	{"AMQ7233", Starting, nil},
	{"AMQ7374", Starting, nil},
	{"AMQ8003", Started, nil},
	{"AMQ8004", Ended, nil},
}

var catalogueByID = func() map[string]catalogueEntry {
	index := make(map[string]catalogueEntry, len(catalogue))
	for _, entry := range catalogue {
		index[entry.id] = entry
	}
	return index
}()

// Meaning classifies the record by its message ID.
func (r Record) Meaning() Meaning { return catalogueByID[r.ID].meaning }

func subjectText(r Record) string { return r.Text }

// subjectPath returns the path that a message is about. That is the first text value that
// MQ inserted into the message (CommentInsert1), or else the first quoted part of its
// text.
func subjectPath(r Record) string {
	if r.Comment[0] != "" {
		return r.Comment[0]
	}
	path, _ := quotedPath(r.Text)
	return path
}
