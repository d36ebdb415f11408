package mqscsim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// Kinds of object besides [engine.Queue].
const (
	QueueManager             = engine.QueueManager
	Process      engine.Kind = "process"
	AuthInfo     engine.Kind = "authinfo"
)

// attribute describes an attribute that a command can set. It holds one of choices, a
// number up to high, or a text up to length characters. Objects store only the values
// that differ from initial.
type attribute struct {
	name, initial string
	choices       []string
	low, high     int
	length        int
}

const (
	maxNumber = 999999999
	maxLength = 100 << 20 // of a message
)

// class describes a kind of object.
type class struct {
	kind          engine.Kind
	keyword       string   // in MQSC commands
	heading       string   // the attribute that shows an object's name
	headingCode   int      // its number, such as MQCA_Q_NAME
	typeFlags     []string // values of -t in control commands; messages use the first
	defaultObject string   // supplies the attributes that DEFINE omits; empty for the initial values
	countLabel    string   // in the trailer of dmpmqcfg

	displayed, created, changed, deleted string // messages
	attributes                           []attribute
}

var managerClass = &class{
	kind: QueueManager, keyword: "QMGR", heading: "QMNAME", headingCode: 2015, typeFlags: []string{"qmgr"}, countLabel: "QueueManager",
	displayed: "AMQ8408I: Display Queue Manager details.", changed: ManagerChanged,
	attributes: []attribute{
		{name: "DEADQ", length: 48},
		{name: "DESCR", length: 64},
		{name: "IMGINTVL", initial: "60", low: 1, high: maxNumber, choices: []string{"OFF"}},
		{name: "IMGLOGLN", initial: "OFF", low: 1, high: maxNumber, choices: []string{"OFF"}},
		{name: "IMGRCOVO", initial: "YES", choices: []string{"YES", "NO"}},
		{name: "IMGRCOVQ", initial: "YES", choices: []string{"YES", "NO"}},
		{name: "IMGSCHED", initial: "MANUAL", choices: []string{"MANUAL", "AUTO"}},
		{name: "SSLCRYP", length: 256}, // contains a password
	},
}

var queueClass = &class{
	kind: engine.Queue, keyword: "QLOCAL", heading: "QUEUE", headingCode: 2016, typeFlags: []string{"qlocal", "ql", "queue", "q"},
	defaultObject: "SYSTEM.DEFAULT.LOCAL.QUEUE", countLabel: "Queue",
	displayed: "AMQ8409I: Display Queue details.", created: "AMQ8006I: IBM MQ queue created.",
	changed: "AMQ8008I: IBM MQ queue changed.", deleted: "AMQ8007I: IBM MQ queue deleted.",
	attributes: []attribute{
		{name: "DEFPSIST", initial: "NO", choices: []string{"NO", "YES"}},
		{name: "DESCR", length: 64},
		{name: "GET", initial: "ENABLED", choices: []string{"ENABLED", "DISABLED"}},
		{name: "IMGRCOVQ", initial: "QMGR", choices: []string{"QMGR", "YES", "NO"}},
		{name: "MAXDEPTH", initial: "5000", high: maxNumber},
		{name: "MAXMSGL", initial: "4194304", high: maxLength},
		{name: "PUT", initial: "ENABLED", choices: []string{"ENABLED", "DISABLED"}},
		{name: "USAGE", initial: "NORMAL", choices: []string{"NORMAL", "XMITQ"}},
	},
}

// processClass stands for all objects that hold no messages.
var processClass = &class{
	kind: Process, keyword: "PROCESS", heading: "PROCESS", headingCode: 2012, typeFlags: []string{"process", "prcs"},
	defaultObject: "SYSTEM.DEFAULT.PROCESS", countLabel: "Process",
	displayed: "AMQ8407I: Display Process details.", created: "AMQ8010I: IBM MQ process created.",
	changed: "AMQ8012I: IBM MQ process changed.", deleted: "AMQ8011I: IBM MQ process deleted.",
	attributes: []attribute{{name: "APPLICID", length: 256}, {name: "DESCR", length: 64}},
}

// authInfoClass is simulated for its password. It has no default object.
var authInfoClass = &class{
	kind: AuthInfo, keyword: "AUTHINFO", heading: "AUTHINFO", headingCode: 2045, typeFlags: []string{"authinfo"}, countLabel: "AuthInfo",
	displayed: "AMQ8566I: Display authentication information details.", created: "AMQ8563I: IBM MQ authentication information object created.",
	changed: "AMQ8567I: IBM MQ authentication information changed.", deleted: "AMQ8564I: IBM MQ authentication information object deleted.",
	attributes: []attribute{
		{name: "AUTHTYPE", choices: []string{"CRLLDAP"}},
		{name: "CONNAME", length: 264},
		{name: "DESCR", length: 64},
		{name: "LDAPPWD", length: 32},
		{name: "LDAPUSER", length: 256},
	},
}

var classes = []*class{managerClass, queueClass, processClass, authInfoClass}

func classOf(kind engine.Kind) *class {
	return classes[slices.IndexFunc(classes, func(c *class) bool { return c.kind == kind })]
}

// since holds the command level that introduced an attribute, if that matters. Only that
// of ARCHLOG has been verified.
var since = map[string]int{
	"IMGINTVL": 902, "IMGLOGLN": 902, "IMGRCOVO": 902, "IMGRCOVQ": 902, "IMGSCHED": 902,
	"ARCHLOG": 902, "ARCHSZ": 902, "LOGINUSE": 902, "LOGUTIL": 902, "MEDIASZ": 902, "RECSZ": 902, "REUSESZ": 902,
	"LDAPCONN": 800, "AUTOCLUS": 914, "UNICLUS": 914, "CURFSIZE": 915, "CURMAXFS": 915, "INSTANCE": 930,
	"CHKPTCNT": 932, "CHKPTOPS": 932, "CHKPTSZ": 932, "DATFSSZ": 932, "DATFSUSE": 932, "DATPATH": 932, "DISKLSN": 932,
	"HOSTNAME": 932, "LOGEXTSZ": 932, "LOGFSSZ": 932, "LOGFSUSE": 932, "LOGPRIM": 932, "LOGSEC": 932, "LOGSTRDA": 932,
	"LOGSTRL": 932, "LOGSTRTI": 932, "LOGTYPE": 932, "QMFSSZ": 932, "QMFSUSE": 932,
	"GRPLSN": 940, "GRPNAME": 940, "GRPROLE": 940, "QUORUM": 940,
}

// lacks reports whether an attribute does not exist on this platform or in this release.
func (m *Manager) lacks(name string) bool {
	return since[name] > m.level() || m.IBMi && (strings.HasPrefix(name, "IMG") || name == "SSLCRYP")
}

// Value returns an attribute of an object, or "" if its kind has no such attribute.
func Value(o *engine.Object, name string) string {
	if value, set := o.Attributes[name]; set {
		return value
	}
	for _, a := range classOf(o.Kind).attributes {
		if a.name == name {
			return a.initial
		}
	}
	return ""
}

// Kinds returns the kinds of object that the -t flag of a control command selects.
func Kinds(typeFlag string) (kinds []engine.Kind, ok bool) {
	for _, c := range classes {
		if flag := strings.ToLower(typeFlag); flag == "all" || flag == "*" || slices.Contains(c.typeFlags, flag) {
			kinds = append(kinds, c.kind)
		}
	}
	return kinds, kinds != nil
}

// TypeName returns the name of a kind in the messages of control commands, such as qlocal.
func TypeName(kind engine.Kind) string { return classOf(kind).typeFlags[0] }

// DefineDefaults defines the objects of a new queue manager, and makes them durable.
func DefineDefaults(e *engine.Engine, name string) error {
	for _, ref := range []engine.Ref{
		{Kind: QueueManager, Name: name},
		{Kind: engine.Queue, Name: queueClass.defaultObject},
		{Kind: engine.Queue, Name: "SYSTEM.DEAD.LETTER.QUEUE"},
		{Kind: engine.Queue, Name: "SYSTEM.ADMIN.COMMAND.QUEUE"},
		{Kind: Process, Name: processClass.defaultObject},
	} {
		if err := e.Define(ref, nil); err != nil {
			return err
		}
	}
	return e.Force()
}

// DefineTemporaryQueue defines a temporary dynamic queue, which never has a media image.
func DefineTemporaryQueue(e *engine.Engine, name string) error {
	attributes := map[string]string{"DEFTYPE": "TEMPDYN", "IMGRCOVQ": "NO"}
	if err := e.Define(engine.Ref{Kind: engine.Queue, Name: name}, attributes); err != nil {
		return err
	}
	return e.Force()
}

// IsTemporary reports whether an object is a temporary dynamic queue.
func IsTemporary(o *engine.Object) bool { return o.Attributes["DEFTYPE"] == "TEMPDYN" }

// Recoverable reports whether IMGRCOVQ and IMGRCOVO enable media recovery for an object.
// manager is the queue manager object, or nil if that does not exist yet.
func Recoverable(o, manager *engine.Object) bool {
	if own := Value(o, "IMGRCOVQ"); o.Kind == engine.Queue && own != "QMGR" {
		return own == "YES"
	}
	switch {
	case o.Kind == QueueManager || manager == nil:
		return true
	case o.Kind == engine.Queue:
		return Value(manager, "IMGRCOVQ") == "YES"
	}
	return Value(manager, "IMGRCOVO") == "YES"
}

// Errors of [CheckPut] and [CheckGet], with their MQ reason codes.
var (
	ErrInhibited = errors.New("the queue is disabled")   // 2051 for a put, 2016 for a get
	ErrTooLong   = errors.New("the message is too long") // 2030
	ErrQueueFull = errors.New("the queue is full")       // 2053
)

// Unlimited returns the attributes of a queue with the highest limits that MQ allows.
func Unlimited() map[string]string {
	return map[string]string{"MAXDEPTH": strconv.Itoa(maxNumber), "MAXMSGL": strconv.Itoa(maxLength)}
}

// CheckPut returns an error if a queue's attributes refuse a message of length bytes.
func CheckPut(queue *engine.Object, length int) error {
	longest, _ := strconv.Atoi(Value(queue, "MAXMSGL")) // both were checked when they were set
	deepest, _ := strconv.Atoi(Value(queue, "MAXDEPTH"))
	switch {
	case Value(queue, "PUT") == "DISABLED":
		return fmt.Errorf("%s has PUT(DISABLED): %w", queue.Ref, ErrInhibited)
	case length > longest:
		return fmt.Errorf("%s has MAXMSGL(%d): %w", queue.Ref, longest, ErrTooLong)
	case queue.Len() >= deepest && queue.Count().Current >= deepest: // Count takes linear time
		return fmt.Errorf("%s has MAXDEPTH(%d): %w", queue.Ref, deepest, ErrQueueFull)
	}
	return nil
}

// CheckGet returns an error if a queue's attributes refuse a get.
func CheckGet(queue *engine.Object) error {
	if Value(queue, "GET") == "DISABLED" {
		return fmt.Errorf("%s has GET(DISABLED): %w", queue.Ref, ErrInhibited)
	}
	return nil
}
