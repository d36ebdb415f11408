package objects

// The helpers that build the tables in this file are in attribute.go. Their arguments are
// number(name, default, min, max, keywords...), text(name, maxLength) and
// enum(name, default, otherKeywords...).

// Groups of channel types (values of CHLTYPE) that share attributes. SDR is a sender, SVR a
// server, RCVR a receiver and RQSTR a requester. The prefix CLUS means cluster.
var (
	senders         = []string{"SDR", "SVR", "CLUSSDR", "CLUSRCVR"}
	messageChannels = []string{"SDR", "SVR", "RCVR", "RQSTR", "CLUSSDR", "CLUSRCVR"}
	withConnName    = []string{"SDR", "SVR", "RQSTR", "CLUSSDR", "CLUSRCVR"}
	receivers       = []string{"RCVR", "RQSTR", "CLUSRCVR"}
	clustered       = []string{"CLUSSDR", "CLUSRCVR"}
	nonAMQP         = []string{"SDR", "SVR", "RCVR", "RQSTR", "CLUSSDR", "CLUSRCVR", "SVRCONN"}
	withUser        = []string{"SDR", "SVR", "RQSTR", "CLUSSDR"}
)

// ChannelTypes lists the values of CHLTYPE, except CLNTCONN, which is a separate kind.
var ChannelTypes = []string{"SDR", "SVR", "RCVR", "RQSTR", "SVRCONN", "CLUSSDR", "CLUSRCVR", "AMQP"}

// channelAttributes lists the attributes of a channel in the order of DISPLAY CHANNEL ALL
// in MQ 9.4.
var channelAttributes = []Attribute{
	readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	number("BATCHHB", 0, 0, 999999).onlyFor(senders...), number("BATCHINT", 0, 0, maxNumber).onlyFor(senders...),
	number("BATCHLIM", 5000, 0, 999999).onlyFor(senders...).since(7, 1, 0), number("BATCHSZ", 50, 1, 9999).onlyFor(messageChannels...),
	text("CERTLABL", 64).onlyFor("SDR", "SVR", "RCVR", "RQSTR", "CLUSRCVR", "SVRCONN", "AMQP").since(8, 0, 0),
	objectName("CLUSNL").onlyFor(clustered...), objectName("CLUSTER").onlyFor(clustered...),
	number("CLWLPRTY", 0, 0, 9).onlyFor(clustered...), number("CLWLRANK", 0, 0, 9).onlyFor(clustered...),
	number("CLWLWGHT", 50, 1, 99).onlyFor(clustered...),
	enum("COMPHDR", "NONE", "SYSTEM").onlyFor(nonAMQP...), text("COMPMSG", 64).withDefault("NONE").onlyFor(nonAMQP...),
	text("CONNAME", 264).onlyFor(withConnName...), enum("CONVERT", "NO", "YES").onlyFor(senders...), text("DESCR", 64),
	number("AMQPKA", 0, 0, 99999, "AUTO").withDefault("AUTO").onlyFor("AMQP"),
	number("DISCINT", 6000, 0, 999999).withDefaultFor("SVRCONN", "0").onlyFor("SDR", "SVR", "CLUSSDR", "CLUSRCVR", "SVRCONN"),
	number("HBINT", 300, 0, 999999).onlyFor(nonAMQP...), number("KAINT", 0, 0, 99999, "AUTO").withDefault("AUTO").onlyFor(nonAMQP...),
	text("LOCLADDR", 48).onlyFor("SDR", "SVR", "RQSTR", "CLUSSDR", "CLUSRCVR", "AMQP"),
	number("LONGRTY", maxNumber, 0, maxNumber).onlyFor(senders...), number("LONGTMR", 1200, 0, maxNumber).onlyFor(senders...),
	number("MAXINST", maxNumber, 0, maxNumber).onlyFor("SVRCONN", "AMQP"), number("MAXINSTC", maxNumber, 0, maxNumber).onlyFor("SVRCONN"),
	number("MAXMSGL", 4194304, 0, maxMsgLength), text("MCANAME", 20).onlyFor(withConnName...),
	enum("MCATYPE", "PROCESS", "THREAD").withDefaultFor("CLUSSDR", "THREAD").withDefaultFor("CLUSRCVR", "THREAD").onlyFor(withConnName...),
	text("MCAUSER", 64), text("MODENAME", 8).onlyFor(withConnName...),
	enum("MONCHL", "QMGR", "OFF", "LOW", "MEDIUM", "HIGH").onlyFor(nonAMQP...),
	text("MRDATA", 32).onlyFor(receivers...), text("MREXIT", 128).onlyFor(receivers...),
	number("MRRTY", 10, 0, maxNumber).onlyFor(receivers...), number("MRTMR", 1000, 0, maxNumber).onlyFor(receivers...),
	text("MSGDATA", 999).onlyFor(messageChannels...), text("MSGEXIT", 999).onlyFor(messageChannels...),
	number("NETPRTY", 0, 0, 9).onlyFor("CLUSRCVR"), enum("NPMSPEED", "FAST", "NORMAL").onlyFor(messageChannels...),
	text("PASSWORD", 12).onlyFor(withUser...), number("PORT", 5672, 0, 65535).onlyFor("AMQP"),
	enum("PROPCTL", "COMPAT", "ALL", "NONE").onlyFor(senders...), enum("PUTAUT", "DEF", "CTX").onlyFor(receivers...),
	text("RCVDATA", 999).onlyFor(nonAMQP...), text("RCVEXIT", 999).onlyFor(nonAMQP...), resetSequence, text("SCYDATA", 32).onlyFor(nonAMQP...),
	text("SCYEXIT", 128).onlyFor(nonAMQP...), text("SENDDATA", 999).onlyFor(nonAMQP...), text("SENDEXIT", 999).onlyFor(nonAMQP...),
	number("SEQWRAP", maxNumber, 100, maxNumber).onlyFor(messageChannels...), number("SHARECNV", 10, 0, maxNumber).onlyFor("SVRCONN"),
	number("SHORTRTY", 10, 0, maxNumber).onlyFor(senders...), number("SHORTTMR", 60, 0, maxNumber).onlyFor(senders...),
	enum("SSLCAUTH", "REQUIRED", "OPTIONAL").onlyFor("SVR", "RCVR", "RQSTR", "CLUSRCVR", "SVRCONN", "AMQP"),
	text("SSLCIPH", 64), text("SSLPEER", 1024), enum("STATCHL", "QMGR", "OFF", "LOW", "MEDIUM", "HIGH").onlyFor(messageChannels...),
	text("TPNAME", 64).onlyFor(withConnName...), text("TPROOT", 1024).withDefault("SYSTEM.BASE.TOPIC").onlyFor("AMQP"),
	objectName("TMPMODEL").withDefault("SYSTEM.DEFAULT.MODEL.QUEUE").onlyFor("AMQP"), text("TMPQPRFX", 32).withDefault("AMQP.*").onlyFor("AMQP"),
	enum("USECLTID", "NO", "YES").onlyFor("AMQP"), enum("TRPTYPE", "TCP", "LU62", "NETBIOS", "SPX").onlyFor(nonAMQP...),
	enum("USEDLQ", "YES", "NO").onlyFor(messageChannels...), text("USERID", 12).onlyFor(withUser...), objectName("XMITQ").onlyFor("SDR", "SVR"),
}

var resetSequence = readOnly("RESETSEQ", "NO").onlyFor(messageChannels...)

var clientChannelAttributes = []Attribute{
	enum("AFFINITY", "PREFERRED", "NONE"), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""), text("CERTLABL", 64).since(8, 0, 0),
	number("CLNTWGHT", 0, 0, 99), enum("COMPHDR", "NONE", "SYSTEM"), text("COMPMSG", 64).withDefault("NONE"), text("CONNAME", 264),
	enum("DEFRECON", "NO", "YES", "QMGR", "DISABLED").since(7, 0, 1), text("DESCR", 64), number("HBINT", 300, 0, 999999),
	number("KAINT", 0, 0, 99999, "AUTO").withDefault("AUTO"), text("LOCLADDR", 48), number("MAXMSGL", 4194304, 0, maxMsgLength),
	text("MODENAME", 8), text("PASSWORD", 12), objectName("QMNAME"), text("RCVDATA", 999), text("RCVEXIT", 999),
	text("SCYDATA", 32), text("SCYEXIT", 128), text("SENDDATA", 999), text("SENDEXIT", 999), number("SHARECNV", 10, 0, maxNumber),
	text("SSLCIPH", 64), text("SSLPEER", 1024), text("TPNAME", 64), enum("TRPTYPE", "TCP", "LU62", "NETBIOS", "SPX"), text("USERID", 12),
}
