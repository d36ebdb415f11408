package objects

// Groups of channel types that share attributes.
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

// channelAttributes is in the order of DISPLAY CHANNEL ALL in MQ 9.4.
var channelAttributes = []Attribute{
	readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	number("BATCHHB", 0, 0, 999999).only(senders...), number("BATCHINT", 0, 0, maxNumber).only(senders...),
	number("BATCHLIM", 5000, 0, 999999).only(senders...).since(7, 1, 0), number("BATCHSZ", 50, 1, 9999).only(messageChannels...),
	text("CERTLABL", 64).only("SDR", "SVR", "RCVR", "RQSTR", "CLUSRCVR", "SVRCONN", "AMQP").since(8, 0, 0),
	objectName("CLUSNL").only(clustered...), objectName("CLUSTER").only(clustered...),
	number("CLWLPRTY", 0, 0, 9).only(clustered...), number("CLWLRANK", 0, 0, 9).only(clustered...),
	number("CLWLWGHT", 50, 1, 99).only(clustered...),
	enum("COMPHDR", "NONE", "SYSTEM").only(nonAMQP...), text("COMPMSG", 64).withDefault("NONE").only(nonAMQP...),
	text("CONNAME", 264).only(withConnName...), enum("CONVERT", "NO", "YES").only(senders...), text("DESCR", 64),
	number("AMQPKA", 0, 0, 99999, "AUTO").withDefault("AUTO").only("AMQP"),
	number("DISCINT", 6000, 0, 999999).withDefaultFor("SVRCONN", "0").only("SDR", "SVR", "CLUSSDR", "CLUSRCVR", "SVRCONN"),
	number("HBINT", 300, 0, 999999).only(nonAMQP...), number("KAINT", 0, 0, 99999, "AUTO").withDefault("AUTO").only(nonAMQP...),
	text("LOCLADDR", 48).only("SDR", "SVR", "RQSTR", "CLUSSDR", "CLUSRCVR", "AMQP"),
	number("LONGRTY", maxNumber, 0, maxNumber).only(senders...), number("LONGTMR", 1200, 0, maxNumber).only(senders...),
	number("MAXINST", maxNumber, 0, maxNumber).only("SVRCONN", "AMQP"), number("MAXINSTC", maxNumber, 0, maxNumber).only("SVRCONN"),
	number("MAXMSGL", 4194304, 0, maxMsgLength), text("MCANAME", 20).only(withConnName...),
	enum("MCATYPE", "PROCESS", "THREAD").withDefaultFor("CLUSSDR", "THREAD").withDefaultFor("CLUSRCVR", "THREAD").only(withConnName...),
	text("MCAUSER", 64), text("MODENAME", 8).only(withConnName...),
	enum("MONCHL", "QMGR", "OFF", "LOW", "MEDIUM", "HIGH").only(nonAMQP...),
	text("MRDATA", 32).only(receivers...), text("MREXIT", 128).only(receivers...),
	number("MRRTY", 10, 0, maxNumber).only(receivers...), number("MRTMR", 1000, 0, maxNumber).only(receivers...),
	text("MSGDATA", 999).only(messageChannels...), text("MSGEXIT", 999).only(messageChannels...),
	number("NETPRTY", 0, 0, 9).only("CLUSRCVR"), enum("NPMSPEED", "FAST", "NORMAL").only(messageChannels...),
	text("PASSWORD", 12).only(withUser...), number("PORT", 5672, 0, 65535).only("AMQP"),
	enum("PROPCTL", "COMPAT", "ALL", "NONE").only(senders...), enum("PUTAUT", "DEF", "CTX").only(receivers...),
	text("RCVDATA", 999).only(nonAMQP...), text("RCVEXIT", 999).only(nonAMQP...), resetSequence, text("SCYDATA", 32).only(nonAMQP...),
	text("SCYEXIT", 128).only(nonAMQP...), text("SENDDATA", 999).only(nonAMQP...), text("SENDEXIT", 999).only(nonAMQP...),
	number("SEQWRAP", maxNumber, 100, maxNumber).only(messageChannels...), number("SHARECNV", 10, 0, maxNumber).only("SVRCONN"),
	number("SHORTRTY", 10, 0, maxNumber).only(senders...), number("SHORTTMR", 60, 0, maxNumber).only(senders...),
	enum("SSLCAUTH", "REQUIRED", "OPTIONAL").only("SVR", "RCVR", "RQSTR", "CLUSRCVR", "SVRCONN", "AMQP"),
	text("SSLCIPH", 64), text("SSLPEER", 1024), enum("STATCHL", "QMGR", "OFF", "LOW", "MEDIUM", "HIGH").only(messageChannels...),
	text("TPNAME", 64).only(withConnName...), text("TPROOT", 1024).withDefault("SYSTEM.BASE.TOPIC").only("AMQP"),
	objectName("TMPMODEL").withDefault("SYSTEM.DEFAULT.MODEL.QUEUE").only("AMQP"), text("TMPQPRFX", 32).withDefault("AMQP.*").only("AMQP"),
	enum("USECLTID", "NO", "YES").only("AMQP"), enum("TRPTYPE", "TCP", "LU62", "NETBIOS", "SPX").only(nonAMQP...),
	enum("USEDLQ", "YES", "NO").only(messageChannels...), text("USERID", 12).only(withUser...), objectName("XMITQ").only("SDR", "SVR"),
}

var resetSequence = readOnly("RESETSEQ", "NO").only(messageChannels...)

var clientChannelAttributes = []Attribute{
	enum("AFFINITY", "PREFERRED", "NONE"), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""), text("CERTLABL", 64).since(8, 0, 0),
	number("CLNTWGHT", 0, 0, 99), enum("COMPHDR", "NONE", "SYSTEM"), text("COMPMSG", 64).withDefault("NONE"), text("CONNAME", 264),
	enum("DEFRECON", "NO", "YES", "QMGR", "DISABLED").since(7, 0, 1), text("DESCR", 64), number("HBINT", 300, 0, 999999),
	number("KAINT", 0, 0, 99999, "AUTO").withDefault("AUTO"), text("LOCLADDR", 48), number("MAXMSGL", 4194304, 0, maxMsgLength),
	text("MODENAME", 8), text("PASSWORD", 12), objectName("QMNAME"), text("RCVDATA", 999), text("RCVEXIT", 999),
	text("SCYDATA", 32), text("SCYEXIT", 128), text("SENDDATA", 999), text("SENDEXIT", 999), number("SHARECNV", 10, 0, maxNumber),
	text("SSLCIPH", 64), text("SSLPEER", 1024), text("TPNAME", 64), enum("TRPTYPE", "TCP", "LU62", "NETBIOS", "SPX"), text("USERID", 12),
}
