package objects

// The helpers that build the tables in this file are in attribute.go. Their arguments
// are:
//
//	number(name, default, min, max, keywords...)
//	text(name, maxLength)
//	enum(name, default, otherKeywords...)
//	flag(defaultKeyword, oppositeKeyword)
//	readOnly(name, initialValue)
//
// since(9, 3, 1) means that the attribute exists from MQ 9.3.1 on.

const (
	maxNumber    = 999999999
	maxMsgLength = 104857600 // the highest value of MAXMSGL, 100 MiB
)

// localQueueAttributes lists the attributes of a local queue in the order of DISPLAY
// QLOCAL ALL in MQ 7.1 and 9.x.
var localQueueAttributes = []Attribute{
	enum("ACCTQ", "QMGR", "ON", "OFF"), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	objectName("BOQNAME"), number("BOTHRESH", 0, 0, maxNumber),
	number("CAPEXPRY", 0, 0, maxNumber, "NOLIMIT").withDefault("NOLIMIT").since(9, 3, 1),
	objectName("CLUSNL"), objectName("CLUSTER"), objectName("CLCHNAME").since(7, 5, 0),
	number("CLWLPRTY", 0, 0, 9), number("CLWLRANK", 0, 0, 9), enum("CLWLUSEQ", "QMGR", "ANY", "LOCAL"),
	readOnly("CRDATE", ""), readOnly("CRTIME", ""), readOnly("CURDEPTH", "0"), text("CUSTOM", 128).since(7, 1, 0),
	enum("DEFBIND", "OPEN", "NOTFIXED", "GROUP"), number("DEFPRTY", 0, 0, 9), enum("DEFPSIST", "NO", "YES"),
	enum("DEFPRESP", "SYNC", "ASYNC"), enum("DEFREADA", "NO", "YES", "DISABLED"), enum("DEFSOPT", "SHARED", "EXCL"),
	readOnly("DEFTYPE", "PREDEFINED"), text("DESCR", 64), enum("DISTL", "NO", "YES"), enum("GET", "ENABLED", "DISABLED"),
	flag("HARDENBO", "NOHARDENBO"), enum("IMGRCOVQ", "QMGR", "YES", "NO").since(9, 0, 2), objectName("INITQ"),
	readOnly("IPPROCS", "0"), number("MAXDEPTH", 5000, 0, maxNumber),
	number("MAXFSIZE", 0, 20, 267386880, "DEFAULT").withDefault("DEFAULT").since(9, 1, 5),
	number("MAXMSGL", 4194304, 0, maxMsgLength), enum("MONQ", "QMGR", "OFF", "LOW", "MEDIUM", "HIGH"),
	enum("MSGDLVSQ", "PRIORITY", "FIFO"), flag("NOTRIGGER", "TRIGGER"), enum("NPMCLASS", "NORMAL", "HIGH"),
	readOnly("OPPROCS", "0"), objectName("PROCESS"), enum("PUT", "ENABLED", "DISABLED"),
	enum("PROPCTL", "COMPAT", "ALL", "FORCE", "NONE", "V6COMPAT"),
	number("QDEPTHHI", 80, 0, 100), number("QDEPTHLO", 20, 0, 100), enum("QDPHIEV", "DISABLED", "ENABLED"),
	enum("QDPLOEV", "DISABLED", "ENABLED"), enum("QDPMAXEV", "ENABLED", "DISABLED"), enum("QSVCIEV", "NONE", "HIGH", "OK"),
	number("QSVCINT", maxNumber, 0, maxNumber), number("RETINTVL", maxNumber, 0, maxNumber), enum("SCOPE", "QMGR", "CELL"),
	flag("SHARE", "NOSHARE"), enum("STATQ", "QMGR", "ON", "OFF"),
	objectName("STREAMQ").since(9, 2, 3), enum("STRMQOS", "BESTEF", "MUSTDUP").since(9, 2, 3),
	text("TRIGDATA", 64), number("TRIGDPTH", 1, 1, maxNumber), number("TRIGMPRI", 0, 0, 9),
	enum("TRIGTYPE", "FIRST", "EVERY", "DEPTH", "NONE"), enum("USAGE", "NORMAL", "XMITQ"),
}

var modelQueueAttributes = []Attribute{
	enum("ACCTQ", "QMGR", "ON", "OFF"), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	objectName("BOQNAME"), number("BOTHRESH", 0, 0, maxNumber),
	number("CAPEXPRY", 0, 0, maxNumber, "NOLIMIT").withDefault("NOLIMIT").since(9, 3, 1),
	readOnly("CRDATE", ""), readOnly("CRTIME", ""), text("CUSTOM", 128).since(7, 1, 0),
	number("DEFPRTY", 0, 0, 9), enum("DEFPSIST", "NO", "YES"),
	enum("DEFPRESP", "SYNC", "ASYNC"), enum("DEFREADA", "NO", "YES", "DISABLED"), enum("DEFSOPT", "EXCL", "SHARED"),
	enum("DEFTYPE", "TEMPDYN", "PERMDYN"), text("DESCR", 64), enum("DISTL", "NO", "YES"), enum("GET", "ENABLED", "DISABLED"),
	flag("NOHARDENBO", "HARDENBO"), enum("IMGRCOVQ", "QMGR", "YES", "NO").since(9, 0, 2), objectName("INITQ"),
	number("MAXDEPTH", 5000, 0, maxNumber), number("MAXFSIZE", 0, 20, 267386880, "DEFAULT").withDefault("DEFAULT").since(9, 1, 5),
	number("MAXMSGL", 4194304, 0, maxMsgLength), enum("MONQ", "QMGR", "OFF", "LOW", "MEDIUM", "HIGH"),
	enum("MSGDLVSQ", "PRIORITY", "FIFO"), flag("NOTRIGGER", "TRIGGER"), enum("NPMCLASS", "NORMAL", "HIGH"),
	objectName("PROCESS"), enum("PUT", "ENABLED", "DISABLED"),
	enum("PROPCTL", "COMPAT", "ALL", "FORCE", "NONE", "V6COMPAT"),
	number("QDEPTHHI", 80, 0, 100), number("QDEPTHLO", 20, 0, 100), enum("QDPHIEV", "DISABLED", "ENABLED"),
	enum("QDPLOEV", "DISABLED", "ENABLED"), enum("QDPMAXEV", "ENABLED", "DISABLED"), enum("QSVCIEV", "NONE", "HIGH", "OK"),
	number("QSVCINT", maxNumber, 0, maxNumber), number("RETINTVL", maxNumber, 0, maxNumber),
	flag("NOSHARE", "SHARE"), enum("STATQ", "QMGR", "ON", "OFF"),
	objectName("STREAMQ").since(9, 2, 3), enum("STRMQOS", "BESTEF", "MUSTDUP").since(9, 2, 3),
	text("TRIGDATA", 64), number("TRIGDPTH", 1, 1, maxNumber), number("TRIGMPRI", 0, 0, 9),
	enum("TRIGTYPE", "FIRST", "EVERY", "DEPTH", "NONE"), enum("USAGE", "NORMAL", "XMITQ"),
}

var aliasQueueAttributes = []Attribute{
	readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	number("CAPEXPRY", 0, 0, maxNumber, "NOLIMIT").withDefault("NOLIMIT").since(9, 3, 1),
	objectName("CLUSNL"), objectName("CLUSTER"), number("CLWLPRTY", 0, 0, 9), number("CLWLRANK", 0, 0, 9),
	text("CUSTOM", 128).since(7, 1, 0), enum("DEFBIND", "OPEN", "NOTFIXED", "GROUP"), number("DEFPRTY", 0, 0, 9),
	enum("DEFPSIST", "NO", "YES"), enum("DEFPRESP", "SYNC", "ASYNC"), enum("DEFREADA", "NO", "YES", "DISABLED"),
	text("DESCR", 64), enum("GET", "ENABLED", "DISABLED"), enum("PUT", "ENABLED", "DISABLED"),
	enum("PROPCTL", "COMPAT", "ALL", "FORCE", "NONE", "V6COMPAT"), enum("SCOPE", "QMGR", "CELL"),
	objectName("TARGET"), enum("TARGTYPE", "QUEUE", "TOPIC"),
}

var remoteQueueAttributes = []Attribute{
	readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	number("CAPEXPRY", 0, 0, maxNumber, "NOLIMIT").withDefault("NOLIMIT").since(9, 3, 1),
	objectName("CLUSNL"), objectName("CLUSTER"), number("CLWLPRTY", 0, 0, 9), number("CLWLRANK", 0, 0, 9),
	text("CUSTOM", 128).since(7, 1, 0), enum("DEFBIND", "OPEN", "NOTFIXED", "GROUP"), number("DEFPRTY", 0, 0, 9),
	enum("DEFPSIST", "NO", "YES"), enum("DEFPRESP", "SYNC", "ASYNC"), text("DESCR", 64),
	enum("PUT", "ENABLED", "DISABLED"), objectName("RQMNAME"), objectName("RNAME"), enum("SCOPE", "QMGR", "CELL"), objectName("XMITQ"),
}
