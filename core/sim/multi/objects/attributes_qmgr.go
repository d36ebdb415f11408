package objects

// managerAttributes lists the attributes of the queue manager object in the order of
// DISPLAY QMGR ALL in MQ 9.4. The helpers that build the table are in attribute.go. Their
// arguments are number(name, default, min, max, keywords...), text(name, maxLength) and
// enum(name, default, otherKeywords...). since gives the first release with the
// attribute.
var managerAttributes = []Attribute{
	enum("ACCTCONO", "DISABLED", "ENABLED"), number("ACCTINT", 1800, 1, 604800), enum("ACCTMQI", "OFF", "ON"),
	enum("ACCTQ", "OFF", "ON", "NONE"), enum("ACTIVREC", "MSG", "QUEUE", "DISABLED"), enum("ACTVCONO", "DISABLED", "ENABLED"),
	enum("ACTVTRC", "OFF", "ON"), readOnly("ADVCAP", "ENABLED").since(9, 1, 0), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	readOnly("AMQPCAP", "YES").since(9, 0, 5), enum("AUTHOREV", "DISABLED", "ENABLED"), number("CCSID", 1208, 1, 65535),
	text("CERTLABL", 64).since(8, 0, 0), enum("CERTVPOL", "ANY", "RFC5280").since(8, 0, 0), enum("CHAD", "DISABLED", "ENABLED"),
	enum("CHADEV", "DISABLED", "ENABLED"), text("CHADEXIT", 128), enum("CHLEV", "DISABLED", "ENABLED", "EXCEPTION"),
	enum("CHLAUTH", "ENABLED", "DISABLED").since(7, 1, 0), text("CLWLDATA", 32), text("CLWLEXIT", 128),
	number("CLWLLEN", 100, 0, maxNumber), number("CLWLMRUC", maxNumber, 1, maxNumber), enum("CLWLUSEQ", "LOCAL", "ANY"),
	enum("CMDEV", "DISABLED", "ENABLED", "NODISPLAY"), readOnly("CMDLEVEL", ""), readOnly("COMMANDQ", "SYSTEM.ADMIN.COMMAND.QUEUE"),
	enum("CONFIGEV", "DISABLED", "ENABLED"), objectName("CONNAUTH").withDefault("SYSTEM.DEFAULT.AUTHINFO.IDPWOS").since(8, 0, 0),
	readOnly("CRDATE", ""), readOnly("CRTIME", ""), text("CUSTOM", 128).since(7, 1, 0), objectName("DEADQ"),
	enum("DEFCLXQ", "SCTQ", "CHANNEL").since(7, 5, 0), objectName("DEFXMITQ"), text("DESCR", 64), readOnly("DISTL", "YES"),
	number("IMGINTVL", 60, 1, maxNumber, "OFF").since(9, 0, 2), number("IMGLOGLN", 0, 1, maxNumber, "OFF").withDefault("OFF").since(9, 0, 2),
	enum("IMGRCOVO", "YES", "NO").since(9, 0, 2), enum("IMGRCOVQ", "YES", "NO").since(9, 0, 2),
	enum("IMGSCHED", "MANUAL", "AUTO").since(9, 0, 2), enum("INHIBTEV", "DISABLED", "ENABLED"),
	text("INITKEY", 256).since(9, 2, 0), enum("IPADDRV", "IPV4", "IPV6"), enum("LOCALEV", "DISABLED", "ENABLED"),
	enum("LOGGEREV", "DISABLED", "ENABLED"), number("MARKINT", 5000, 0, maxNumber, "NOLIMIT"), number("MAXHANDS", 256, 0, maxNumber),
	number("MAXMSGL", 4194304, 32768, maxMsgLength), number("MAXPROPL", 0, 0, maxMsgLength, "NOLIMIT").withDefault("NOLIMIT"), readOnly("MAXPRTY", "9"),
	number("MAXUMSGS", 10000, 1, maxNumber), enum("MONACLS", "QMGR", "NONE", "LOW", "MEDIUM", "HIGH"),
	enum("MONCHL", "OFF", "NONE", "LOW", "MEDIUM", "HIGH"), enum("MONQ", "OFF", "NONE", "LOW", "MEDIUM", "HIGH"),
	objectName("PARENT"), enum("PERFMEV", "DISABLED", "ENABLED"), readOnly("PLATFORM", "UNIX"), enum("PSMODE", "ENABLED", "COMPAT", "DISABLED"),
	enum("PSCLUS", "ENABLED", "DISABLED").since(7, 5, 0), enum("PSNPMSG", "DISCARD", "KEEP"), enum("PSNPRES", "NORMAL", "SAFE", "DISCARD", "KEEP"),
	number("PSRTYCNT", 5, 0, maxNumber), enum("PSSYNCPT", "IFPER", "YES"), readOnly("QMID", ""), enum("REMOTEEV", "DISABLED", "ENABLED"),
	objectName("REPOS"), objectName("REPOSNL"), enum("REVDNS", "ENABLED", "DISABLED").since(8, 0, 0), enum("ROUTEREC", "MSG", "QUEUE", "DISABLED"),
	enum("SCHINIT", "QMGR", "MANUAL"), enum("SCMDSERV", "QMGR", "MANUAL"), readOnly("SPLCAP", "ENABLED").since(7, 5, 0), objectName("SSLCRLNL"),
	text("SSLCRYP", 256), enum("SSLEV", "DISABLED", "ENABLED"), enum("SSLFIPS", "NO", "YES"), text("KEYRPWD", 1024).since(9, 3, 0),
	text("SSLKEYR", 256), number("SSLRKEYC", 0, 0, maxNumber), enum("STATACLS", "QMGR", "NONE", "LOW", "MEDIUM", "HIGH"),
	enum("STATCHL", "OFF", "NONE", "LOW", "MEDIUM", "HIGH"), number("STATINT", 1800, 1, 604800), enum("STATMQI", "OFF", "ON"),
	enum("STATQ", "OFF", "ON", "NONE"), enum("STRSTPEV", "ENABLED", "DISABLED"), text("SUITEB", 64).withDefault("NONE").since(7, 1, 0),
	{Name: "SYNCPT", Type: Flag, Default: "SYNCPT", Keywords: []string{"SYNCPT"}, ReadOnly: true}, number("TREELIFE", 1800, 0, 604000),
	number("TRIGINT", maxNumber, 0, maxNumber), readOnly("VERSION", ""), readOnly("XRCAP", "NO").since(8, 0, 0),
}
