package objects

import (
	"slices"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

// Object kinds.
const (
	Queue         = engine.Queue
	RemoteQueue   = engine.Kind("remote-queue")
	AliasQueue    = engine.Kind("alias-queue")
	ModelQueue    = engine.Kind("model-queue")
	Process       = engine.Kind("process")
	Namelist      = engine.Kind("namelist")
	Channel       = engine.Kind("channel")
	ClientChannel = engine.Kind("client-channel")
	Listener      = engine.Kind("listener")
	Service       = engine.Kind("service")
	Topic         = engine.Kind("topic")
	Subscription  = engine.Kind("subscription")
	AuthInfo      = engine.Kind("auth-info")
	CommInfo      = engine.Kind("comm-info")
	QueueManager  = engine.Kind("queue-manager")
)

// Kinds of files that exist once per queue manager. They are not objects in MQSC (IBM
// MQ's administration language), but the media recovery commands rcdmqimg and rcrmqobj
// accept them.
const (
	Catalogue          = engine.Kind("catalogue")
	SyncFile           = engine.Kind("syncfile")
	ClientChannelTable = engine.Kind("client-channel-table")
)

// Class describes a kind of object.
type Class struct {
	Kind engine.Kind
	// MQSC is the keyword used in DEFINE and shown as the TYPE of a queue. Synonyms lists
	// its abbreviations.
	MQSC     string
	Synonyms []string
	// Heading is the attribute under which DISPLAY shows the name, such as QUEUE.
	Heading string
	// TypeName names the kind in the messages of control commands. TypeOptions lists the
	// values of the -t flag of rcdmqimg and rcrmqobj that select the kind.
	TypeName    string
	TypeOptions []string
	// Family is the namespace of the kind. For example, a local queue and an alias queue
	// cannot have the same name.
	Family string
	// MaxNameLength is the maximum length of an object name.
	MaxNameLength int
	// Selector is the attribute, such as CHLTYPE, that determines which other attributes
	// an object has.
	Selector string
	// Default names the default object, from which a new object inherits its attributes.
	// The key is the selector value, or "" if the class has no selector.
	Default map[string]string
	// HasImage is set if objects of the kind have media images in a linear log. Channels
	// do not.
	HasImage bool
	// DisplayID, CreatedID, ChangedID and DeletedID are the message IDs of the MQSC
	// responses.
	DisplayID, CreatedID, ChangedID, DeletedID string
	// Attributes lists the attributes in the order that DISPLAY prints them after the
	// heading and the selector.
	Attributes []Attribute
}

// ClassOf returns the class of a kind. It panics if the kind has none, which is a
// programming error.
func ClassOf(kind engine.Kind) *Class {
	for i := range classes {
		if classes[i].Kind == kind {
			return &classes[i]
		}
	}
	panic("unknown object kind: " + string(kind))
}

// Classes returns all classes.
func Classes() []*Class {
	all := make([]*Class, len(classes))
	for i := range classes {
		all[i] = &classes[i]
	}
	return all
}

// ByKeyword returns the class for an MQSC keyword such as QLOCAL or QL.
func ByKeyword(keyword string) (*Class, bool) {
	for i := range classes {
		if c := &classes[i]; c.MQSC == keyword || slices.Contains(c.Synonyms, keyword) {
			return c, true
		}
	}
	return nil, false
}

// FamilyOf returns kind followed by the other kinds in its namespace.
func FamilyOf(kind engine.Kind) []engine.Kind {
	kinds := []engine.Kind{kind}
	for i := range classes {
		if c := &classes[i]; c.Kind != kind && c.Family == ClassOf(kind).Family {
			kinds = append(kinds, c.Kind)
		}
	}
	return kinds
}

// Attribute returns the named attribute if it exists at the given release. A flag is
// found by either of its keywords.
func (c *Class) Attribute(level mqversion.Level, name string) (*Attribute, bool) {
	for i := range c.Attributes {
		a := &c.Attributes[i]
		if (a.Name == name || a.Negation == name) && a.existsAt(level) {
			return a, true
		}
	}
	return nil, false
}

// Has reports whether an object with the given attributes has attribute a at the given
// release. For a channel, that depends on CHLTYPE.
func (c *Class) Has(level mqversion.Level, a *Attribute, attributes map[string]string) bool {
	return a.existsAt(level) && (a.Subtypes == nil || slices.Contains(a.Subtypes, attributes[c.Selector]))
}

// DisplayAttributes returns the attributes that an object has, in display order.
func (c *Class) DisplayAttributes(level mqversion.Level, attributes map[string]string) []*Attribute {
	var shown []*Attribute
	for i := range c.Attributes {
		if a := &c.Attributes[i]; c.Has(level, a, attributes) {
			shown = append(shown, a)
		}
	}
	return shown
}

// Value returns the value of a in attributes, or its default.
func (c *Class) Value(a *Attribute, attributes map[string]string) string {
	if value, set := attributes[a.Name]; set {
		return value
	}
	return a.defaultFor(attributes[c.Selector])
}

// WithoutDefaults returns a copy of attributes without those that have their default
// value.
func (c *Class) WithoutDefaults(attributes map[string]string) map[string]string {
	result := make(map[string]string, len(attributes))
	for name, value := range attributes {
		i := slices.IndexFunc(c.Attributes, func(a Attribute) bool { return a.Name == name })
		if i < 0 || value != c.Attributes[i].defaultFor(attributes[c.Selector]) {
			result[name] = value
		}
	}
	return result
}

// DefaultValue returns the default value of an attribute, or "" if the attribute is
// unknown.
func DefaultValue(kind engine.Kind, level mqversion.Level, name string) string {
	if a, ok := ClassOf(kind).Attribute(level, name); ok {
		return a.defaultFor("")
	}
	return ""
}

// classes lists all object kinds in the order used by DISPLAY QUEUE and crtmqm. Some of
// the TypeOptions have not been verified against rcdmqimg and rcrmqobj.
var classes = []Class{
	{
		Kind: Queue, MQSC: "QLOCAL", Synonyms: []string{"QL"}, Heading: "QUEUE", Family: "queue", MaxNameLength: 48, HasImage: true,
		TypeName: "qlocal", TypeOptions: []string{"qlocal", "ql", "queue", "q"}, Default: map[string]string{"": "SYSTEM.DEFAULT.LOCAL.QUEUE"},
		DisplayID: "AMQ8409", CreatedID: "AMQ8006", ChangedID: "AMQ8008", DeletedID: "AMQ8007", Attributes: localQueueAttributes,
	},
	{
		Kind: AliasQueue, MQSC: "QALIAS", Synonyms: []string{"QA"}, Heading: "QUEUE", Family: "queue", MaxNameLength: 48, HasImage: true,
		TypeName: "qalias", TypeOptions: []string{"qalias", "qa", "queue", "q"}, Default: map[string]string{"": "SYSTEM.DEFAULT.ALIAS.QUEUE"},
		DisplayID: "AMQ8409", CreatedID: "AMQ8006", ChangedID: "AMQ8008", DeletedID: "AMQ8007", Attributes: aliasQueueAttributes,
	},
	{
		Kind: RemoteQueue, MQSC: "QREMOTE", Synonyms: []string{"QR"}, Heading: "QUEUE", Family: "queue", MaxNameLength: 48, HasImage: true,
		TypeName: "qremote", TypeOptions: []string{"qremote", "qr", "queue", "q"}, Default: map[string]string{"": "SYSTEM.DEFAULT.REMOTE.QUEUE"},
		DisplayID: "AMQ8409", CreatedID: "AMQ8006", ChangedID: "AMQ8008", DeletedID: "AMQ8007", Attributes: remoteQueueAttributes,
	},
	{
		Kind: ModelQueue, MQSC: "QMODEL", Synonyms: []string{"QM"}, Heading: "QUEUE", Family: "queue", MaxNameLength: 48, HasImage: true,
		TypeName: "qmodel", TypeOptions: []string{"qmodel", "qm", "queue", "q"}, Default: map[string]string{"": "SYSTEM.DEFAULT.MODEL.QUEUE"},
		DisplayID: "AMQ8409", CreatedID: "AMQ8006", ChangedID: "AMQ8008", DeletedID: "AMQ8007", Attributes: modelQueueAttributes,
	},
	{
		Kind: Process, MQSC: "PROCESS", Synonyms: []string{"PRO"}, Heading: "PROCESS", Family: "process", MaxNameLength: 48, HasImage: true,
		TypeName: "process", TypeOptions: []string{"process", "prcs"}, Default: map[string]string{"": "SYSTEM.DEFAULT.PROCESS"},
		DisplayID: "AMQ8407", CreatedID: "AMQ8010", ChangedID: "AMQ8012", DeletedID: "AMQ8011", Attributes: processAttributes,
	},
	{
		Kind: Namelist, MQSC: "NAMELIST", Synonyms: []string{"NL"}, Heading: "NAMELIST", Family: "namelist", MaxNameLength: 48, HasImage: true,
		TypeName: "namelist", TypeOptions: []string{"namelist", "nl"}, Default: map[string]string{"": "SYSTEM.DEFAULT.NAMELIST"},
		DisplayID: "AMQ8550", CreatedID: "AMQ8552", ChangedID: "AMQ8551", DeletedID: "AMQ8553", Attributes: namelistAttributes,
	},
	{
		Kind: Channel, MQSC: "CHANNEL", Synonyms: []string{"CHL"}, Heading: "CHANNEL", Family: "channel", MaxNameLength: 20,
		TypeName: "channel", TypeOptions: []string{"channel", "chl"}, Selector: "CHLTYPE", Default: map[string]string{
			"SDR": "SYSTEM.DEF.SENDER", "SVR": "SYSTEM.DEF.SERVER", "RCVR": "SYSTEM.DEF.RECEIVER", "RQSTR": "SYSTEM.DEF.REQUESTER",
			"SVRCONN": "SYSTEM.DEF.SVRCONN", "CLUSSDR": "SYSTEM.DEF.CLUSSDR", "CLUSRCVR": "SYSTEM.DEF.CLUSRCVR", "AMQP": "SYSTEM.DEF.AMQP",
		},
		DisplayID: "AMQ8414", CreatedID: "AMQ8014", ChangedID: "AMQ8016", DeletedID: "AMQ8015", Attributes: channelAttributes,
	},
	{
		Kind: ClientChannel, MQSC: "CLNTCONN", Heading: "CHANNEL", Family: "client-channel", MaxNameLength: 20,
		TypeName: "clntconn", TypeOptions: []string{"clntconn", "clcn"}, Default: map[string]string{"": "SYSTEM.DEF.CLNTCONN"},
		DisplayID: "AMQ8414", CreatedID: "AMQ8014", ChangedID: "AMQ8016", DeletedID: "AMQ8015", Attributes: clientChannelAttributes,
	},
	{
		Kind: Listener, MQSC: "LISTENER", Synonyms: []string{"LSTR"}, Heading: "LISTENER", Family: "listener", MaxNameLength: 48, HasImage: true,
		TypeName: "listener", TypeOptions: []string{"listener", "lstr"}, Default: map[string]string{"": "SYSTEM.DEFAULT.LISTENER.TCP"},
		DisplayID: "AMQ8630", CreatedID: "AMQ8626", ChangedID: "AMQ8623", DeletedID: "AMQ8624", Attributes: listenerAttributes,
	},
	{
		Kind: Service, MQSC: "SERVICE", Heading: "SERVICE", Family: "service", MaxNameLength: 48, HasImage: true,
		TypeName: "service", TypeOptions: []string{"service", "srvc"}, Default: map[string]string{"": "SYSTEM.DEFAULT.SERVICE"},
		DisplayID: "AMQ8629", CreatedID: "AMQ8625", ChangedID: "AMQ8622", DeletedID: "AMQ8621", Attributes: serviceAttributes,
	},
	{
		Kind: Topic, MQSC: "TOPIC", Heading: "TOPIC", Family: "topic", MaxNameLength: 48, HasImage: true,
		TypeName: "topic", TypeOptions: []string{"topic", "top"}, Default: map[string]string{"": "SYSTEM.DEFAULT.TOPIC"},
		DisplayID: "AMQ8633", CreatedID: "AMQ8690", ChangedID: "AMQ8691", DeletedID: "AMQ8692", Attributes: topicAttributes,
	},
	{
		Kind: Subscription, MQSC: "SUB", Heading: "SUB", Family: "subscription", MaxNameLength: 48,
		TypeName: "sub", Default: map[string]string{"": "SYSTEM.DEFAULT.SUB"},
		DisplayID: "AMQ8096", CreatedID: "AMQ8094", ChangedID: "AMQ8095", DeletedID: "AMQ8097", Attributes: subscriptionAttributes,
	},
	{
		Kind: AuthInfo, MQSC: "AUTHINFO", Heading: "AUTHINFO", Family: "auth-info", MaxNameLength: 48, HasImage: true,
		TypeName: "authinfo", TypeOptions: []string{"authinfo"}, Selector: "AUTHTYPE", Default: map[string]string{
			"CRLLDAP": "SYSTEM.DEFAULT.AUTHINFO.CRLLDAP", "OCSP": "SYSTEM.DEFAULT.AUTHINFO.OCSP",
			"IDPWOS": "SYSTEM.DEFAULT.AUTHINFO.IDPWOS", "IDPWLDAP": "SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP",
		},
		DisplayID: "AMQ8566", CreatedID: "AMQ8563", ChangedID: "AMQ8567", DeletedID: "AMQ8564", Attributes: authInfoAttributes,
	},
	{
		Kind: CommInfo, MQSC: "COMMINFO", Heading: "COMMINFO", Family: "comm-info", MaxNameLength: 48, HasImage: true,
		TypeName: "comminfo", TypeOptions: []string{"comminfo"}, Default: map[string]string{"": "SYSTEM.DEFAULT.COMMINFO.MULTICAST"},
		DisplayID: "AMQ8864", CreatedID: "AMQ8861", ChangedID: "AMQ8862", DeletedID: "AMQ8863", Attributes: commInfoAttributes,
	},
	{
		Kind: QueueManager, MQSC: "QMGR", Heading: "QMNAME", Family: "queue-manager", MaxNameLength: 48, HasImage: true,
		TypeName: "qmgr", TypeOptions: []string{"qmgr"},
		DisplayID: "AMQ8408", ChangedID: "AMQ8005", Attributes: managerAttributes,
	},
}
