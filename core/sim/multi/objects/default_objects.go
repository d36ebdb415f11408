package objects

import (
	"maps"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

// Definition is an object to be defined.
type Definition struct {
	Ref        engine.Ref
	Attributes map[string]string
}

// systemObject is a row of systemObjects, the table of default objects. These are the
// objects named SYSTEM.* that every new queue manager has.
type systemObject struct {
	kind       engine.Kind
	name       string
	attributes map[string]string
	since      mqversion.Level // first release with the object; zero means every release
}

// System returns the default objects that crtmqm (create queue manager) creates in the
// given MQ release, excluding the queue manager object.
func System(level mqversion.Level) []Definition {
	var all []Definition
	for _, o := range systemObjects {
		if level.AtLeast(o.since.Version, o.since.Release, o.since.Modification) {
			all = append(all, Definition{engine.Ref{Kind: o.kind, Name: o.name}, maps.Clone(o.attributes)})
		}
	}
	return all
}

type attrs = map[string]string

// systemQueues lists the default local queues whose attributes all have default values,
// by the release that introduced them. The queues under the zero key exist in every
// release.
var systemQueues = map[mqversion.Level][]string{
	{}: {
		"SYSTEM.ADMIN.ACCOUNTING.QUEUE", "SYSTEM.ADMIN.ACTIVITY.QUEUE", "SYSTEM.ADMIN.CHANNEL.EVENT", "SYSTEM.ADMIN.COMMAND.EVENT",
		"SYSTEM.ADMIN.CONFIG.EVENT", "SYSTEM.ADMIN.LOGGER.EVENT", "SYSTEM.ADMIN.PERFM.EVENT", "SYSTEM.ADMIN.PUBSUB.EVENT",
		"SYSTEM.ADMIN.QMGR.EVENT", "SYSTEM.ADMIN.STATISTICS.QUEUE", "SYSTEM.ADMIN.TRACE.ROUTE.QUEUE", "SYSTEM.AUTH.DATA.QUEUE",
		"SYSTEM.BROKER.ADMIN.STREAM", "SYSTEM.BROKER.CONTROL.QUEUE", "SYSTEM.BROKER.DEFAULT.STREAM",
		"SYSTEM.BROKER.INTER.BROKER.COMMUNICATIONS", "SYSTEM.CHANNEL.INITQ", "SYSTEM.CHANNEL.SYNCQ", "SYSTEM.CICS.INITIATION.QUEUE",
		"SYSTEM.CLUSTER.COMMAND.QUEUE", "SYSTEM.DEAD.LETTER.QUEUE", "SYSTEM.DEFAULT.INITIATION.QUEUE", "SYSTEM.DEFAULT.LOCAL.QUEUE",
		"SYSTEM.DURABLE.SUBSCRIBER.QUEUE", "SYSTEM.HIERARCHY.STATE", "SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.INTER.QMGR.FANREQ",
		"SYSTEM.INTER.QMGR.PUBS", "SYSTEM.INTERNAL.REPLY.QUEUE", "SYSTEM.PENDING.DATA.QUEUE", "SYSTEM.RETAINED.PUB.QUEUE",
		"SYSTEM.SELECTION.EVALUATION.QUEUE", "SYSTEM.SELECTION.VALIDATION.QUEUE",
	},
	{Version: 7, Release: 1}: {"SYSTEM.ADMIN.TRACE.ACTIVITY.QUEUE", "SYSTEM.CHLAUTH.DATA.QUEUE", "SYSTEM.CLUSTER.HISTORY.QUEUE"},
	{Version: 7, Release: 5}: {"SYSTEM.DDELAY.LOCAL.QUEUE", "SYSTEM.PROTECTION.ERROR.QUEUE", "SYSTEM.PROTECTION.POLICY.QUEUE"},
	{Version: 8}:             {"SYSTEM.AMQP.COMMAND.QUEUE", "SYSTEM.REST.REPLY.QUEUE"},
}

// systemObjects lists the default objects. The last column is the release that introduced
// the object; mqversion.Level{} means that every release has it. Not all of these
// releases have been checked against IBM's documentation.
var systemObjects = append(systemQueueRows(), []systemObject{
	{Queue, "SYSTEM.ADMIN.COMMAND.QUEUE", attrs{"MAXDEPTH": "3000", "MAXMSGL": "104857600"}, mqversion.Level{}},
	{Queue, "SYSTEM.CLUSTER.REPOSITORY.QUEUE", attrs{"MAXDEPTH": "999999999", "DEFPSIST": "YES"}, mqversion.Level{}},
	{Queue, "SYSTEM.CLUSTER.TRANSMIT.QUEUE", attrs{"USAGE": "XMITQ", "MAXDEPTH": "999999999", "PROPCTL": "ALL"}, mqversion.Level{}},
	{ModelQueue, "SYSTEM.CLUSTER.TRANSMIT.MODEL.QUEUE", attrs{"USAGE": "XMITQ", "DEFTYPE": "PERMDYN"}, mqversion.Level{Version: 7, Release: 5}},
	{ModelQueue, "SYSTEM.DEFAULT.MODEL.QUEUE", nil, mqversion.Level{}},
	{ModelQueue, "SYSTEM.DURABLE.MODEL.QUEUE", attrs{"DEFTYPE": "PERMDYN"}, mqversion.Level{}},
	{ModelQueue, "SYSTEM.JMS.TEMPQ.MODEL", nil, mqversion.Level{}},
	{ModelQueue, "SYSTEM.MQEXPLORER.REPLY.MODEL", nil, mqversion.Level{}},
	{ModelQueue, "SYSTEM.MQSC.REPLY.QUEUE", nil, mqversion.Level{}},
	{ModelQueue, "SYSTEM.NDURABLE.MODEL.QUEUE", nil, mqversion.Level{}},
	{AliasQueue, "SYSTEM.DEFAULT.ALIAS.QUEUE", nil, mqversion.Level{}},
	{RemoteQueue, "SYSTEM.DEFAULT.REMOTE.QUEUE", nil, mqversion.Level{}},
	{Process, "SYSTEM.DEFAULT.PROCESS", nil, mqversion.Level{}},
	{Namelist, "SYSTEM.DEFAULT.NAMELIST", nil, mqversion.Level{}},
	{Namelist, "SYSTEM.QPUBSUB.QUEUE.NAMELIST", attrs{"NAMES": "SYSTEM.BROKER.DEFAULT.STREAM,SYSTEM.BROKER.ADMIN.STREAM"}, mqversion.Level{}},
	{Namelist, "SYSTEM.QPUBSUB.SUBPOINT.NAMELIST", attrs{"NAMES": "SYSTEM.BROKER.DEFAULT.SUBPOINT"}, mqversion.Level{}},
	{Channel, "SYSTEM.AUTO.RECEIVER", attrs{"CHLTYPE": "RCVR", "DESCR": "Auto-defined by"}, mqversion.Level{}},
	{Channel, "SYSTEM.AUTO.SVRCONN", attrs{"CHLTYPE": "SVRCONN", "DESCR": "Auto-defined by"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.AMQP", attrs{"CHLTYPE": "AMQP"}, mqversion.Level{Version: 8}},
	{Channel, "SYSTEM.DEF.CLUSRCVR", attrs{"CHLTYPE": "CLUSRCVR"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.CLUSSDR", attrs{"CHLTYPE": "CLUSSDR"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.RECEIVER", attrs{"CHLTYPE": "RCVR"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.REQUESTER", attrs{"CHLTYPE": "RQSTR"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.SENDER", attrs{"CHLTYPE": "SDR"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.SERVER", attrs{"CHLTYPE": "SVR"}, mqversion.Level{}},
	{Channel, "SYSTEM.DEF.SVRCONN", attrs{"CHLTYPE": "SVRCONN"}, mqversion.Level{}},
	{ClientChannel, "SYSTEM.DEF.CLNTCONN", nil, mqversion.Level{}},
	{Listener, "SYSTEM.DEFAULT.LISTENER.TCP", nil, mqversion.Level{}},
	{Service, "SYSTEM.DEFAULT.SERVICE", nil, mqversion.Level{}},
	{Service, "SYSTEM.BROKER", attrs{"CONTROL": "QMGR", "SERVTYPE": "SERVER"}, mqversion.Level{}},
	{Service, "SYSTEM.AMQP.SERVICE", attrs{"SERVTYPE": "SERVER"}, mqversion.Level{Version: 8}},
	{Topic, "SYSTEM.ADMIN.TOPIC", attrs{"TOPICSTR": "$SYS/MQ"}, mqversion.Level{Version: 9}},
	{Topic, "SYSTEM.BASE.TOPIC", baseTopic, mqversion.Level{}},
	{Topic, "SYSTEM.BROKER.ADMIN.STREAM", attrs{"TOPICSTR": "SYSTEM.BROKER.ADMIN.STREAM"}, mqversion.Level{}},
	{Topic, "SYSTEM.BROKER.DEFAULT.STREAM", attrs{"TOPICSTR": "SYSTEM.BROKER.DEFAULT.STREAM"}, mqversion.Level{}},
	{Topic, "SYSTEM.BROKER.DEFAULT.SUBPOINT", attrs{"TOPICSTR": "SYSTEM.BROKER.DEFAULT.SUBPOINT"}, mqversion.Level{}},
	{Topic, "SYSTEM.DEFAULT.TOPIC", nil, mqversion.Level{}},
	{Subscription, "SYSTEM.DEFAULT.SUB", nil, mqversion.Level{}},
	{AuthInfo, "SYSTEM.DEFAULT.AUTHINFO.CRLLDAP", attrs{"AUTHTYPE": "CRLLDAP"}, mqversion.Level{}},
	{AuthInfo, "SYSTEM.DEFAULT.AUTHINFO.OCSP", attrs{"AUTHTYPE": "OCSP"}, mqversion.Level{}},
	{AuthInfo, "SYSTEM.DEFAULT.AUTHINFO.IDPWOS", attrs{"AUTHTYPE": "IDPWOS"}, mqversion.Level{Version: 8}},
	{AuthInfo, "SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP", attrs{"AUTHTYPE": "IDPWLDAP"}, mqversion.Level{Version: 8}},
	{CommInfo, "SYSTEM.DEFAULT.COMMINFO.MULTICAST", nil, mqversion.Level{Version: 7, Release: 1}},
}...)

// baseTopic holds the attributes that topics without a parent inherit.
var baseTopic = attrs{
	"DEFPRESP": "SYNC", "DEFPRTY": "0", "DEFPSIST": "NO", "DURSUB": "YES", "MCAST": "DISABLED", "MDURMDL": "SYSTEM.DURABLE.MODEL.QUEUE",
	"MNDURMDL": "SYSTEM.NDURABLE.MODEL.QUEUE", "NPMSGDLV": "ALLAVAIL", "PMSGDLV": "ALLDUR", "PUB": "ENABLED", "PUBSCOPE": "ALL",
	"SUB": "ENABLED", "SUBSCOPE": "ALL", "USEDLQ": "YES", "CAPEXPRY": "NOLIMIT", "DESCR": "Base topic for resolving attributes",
}

// systemQueueRows returns the table rows for systemQueues, in release order.
func systemQueueRows() []systemObject {
	var all []systemObject
	for _, level := range []mqversion.Level{{}, {Version: 7, Release: 1}, {Version: 7, Release: 5}, {Version: 8}} {
		for _, name := range systemQueues[level] {
			all = append(all, systemObject{Queue, name, nil, level})
		}
	}
	return all
}
