package objects

// The tables in this file list the attributes of objects other than queues, channels and
// the queue manager, in display order. The helpers that build them are in attribute.go.
// Their arguments are number(name, default, min, max, keywords...), text(name,
// maxLength), list(name, maxLength, maxItems) and enum(name, default, otherKeywords...).

var processAttributes = []Attribute{
	readOnly("ALTDATE", ""), readOnly("ALTTIME", ""), text("APPLICID", 256),
	number("APPLTYPE", 0, 0, maxNumber, "UNIX", "WINDOWS", "WINDOWSNT", "OS400", "OS2", "DOS", "CICS", "DEF", "NOTESAGENT").withDefault("UNIX"),
	text("DESCR", 64), text("ENVRDATA", 128), text("USERDATA", 128),
}

var namelistAttributes = []Attribute{
	readOnly("NAMCOUNT", "0"), list("NAMES", 48, 256), text("DESCR", 64), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
}

var listenerAttributes = []Attribute{
	enum("CONTROL", "MANUAL", "QMGR", "STARTONLY"), enum("TRPTYPE", "TCP", "LU62", "NETBIOS", "SPX"),
	number("PORT", 0, 0, 65535), text("IPADDR", 48), number("BACKLOG", 0, 0, maxNumber), text("DESCR", 64),
	readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
}

var serviceAttributes = []Attribute{
	enum("CONTROL", "MANUAL", "QMGR", "STARTONLY"), enum("SERVTYPE", "COMMAND", "SERVER"),
	text("STARTCMD", 255), text("STARTARG", 255), text("STOPCMD", 255), text("STOPARG", 255),
	text("STDOUT", 255), text("STDERR", 255), text("DESCR", 64), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
}

var topicAttributes = []Attribute{
	text("TOPICSTR", 10240).defineOnly(), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
	number("CAPEXPRY", 0, 0, maxNumber, "ASPARENT", "NOLIMIT").withDefault("ASPARENT").since(9, 3, 1),
	enum("CLROUTE", "DIRECT", "TOPICHOST").since(8, 0, 0), objectName("CLUSTER"), objectName("COMMINFO"), text("CUSTOM", 128).since(7, 1, 0),
	enum("DEFPRESP", "ASPARENT", "SYNC", "ASYNC"), number("DEFPRTY", 0, 0, 9, "ASPARENT").withDefault("ASPARENT"),
	enum("DEFPSIST", "ASPARENT", "NO", "YES"), text("DESCR", 64), enum("DURSUB", "ASPARENT", "NO", "YES"),
	enum("MCAST", "ASPARENT", "DISABLED", "ENABLED", "ONLY"), objectName("MDURMDL"), objectName("MNDURMDL"),
	enum("NPMSGDLV", "ASPARENT", "ALL", "ALLDUR", "ALLAVAIL"), enum("PMSGDLV", "ASPARENT", "ALL", "ALLDUR", "ALLAVAIL"),
	enum("PROXYSUB", "FIRSTUSE", "FORCE"), enum("PUB", "ASPARENT", "ENABLED", "DISABLED"),
	enum("PUBSCOPE", "ASPARENT", "ALL", "QMGR"), enum("SUB", "ASPARENT", "ENABLED", "DISABLED"),
	enum("SUBSCOPE", "ASPARENT", "ALL", "QMGR"), enum("USEDLQ", "ASPARENT", "NO", "YES").since(7, 1, 0),
	enum("WILDCARD", "PASSTHRU", "BLOCK"),
}

var subscriptionAttributes = []Attribute{
	text("TOPICSTR", 10240), objectName("TOPICOBJ"), objectName("DEST"), objectName("DESTQMGR"), text("DESTCORL", 48),
	enum("DESTCLAS", "PROVIDED", "MANAGED"), readOnly("DURABLE", "YES"), enum("SUBSCOPE", "ALL", "QMGR"), text("SELECTOR", 10240),
	readOnly("SELTYPE", "NONE"), text("USERDATA", 10240), text("PUBACCT", 64), text("PUBAPPID", 32),
	number("PUBPRTY", 0, 0, 9, "ASPUB", "ASQDEF").withDefault("ASPUB"), text("SUBUSER", 64), enum("VARUSER", "ANY", "FIXED"),
	enum("WSCHEMA", "TOPIC", "CHAR"), readOnly("SUBTYPE", "ADMIN"), enum("PSPROP", "MSGPROP", "COMPAT", "NONE", "RFH2"),
	enum("REQONLY", "NO", "YES"), number("EXPIRY", 0, 1, maxNumber, "UNLIMITED").withDefault("UNLIMITED"), number("SUBLEVEL", 1, 0, 9),
	readOnly("CRDATE", ""), readOnly("CRTIME", ""), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
}

// AuthTypes lists the values of AUTHTYPE.
var AuthTypes = []string{"CRLLDAP", "OCSP", "IDPWOS", "IDPWLDAP"}

var authInfoAttributes = []Attribute{
	enum("ADOPTCTX", "YES", "NO").onlyFor("IDPWOS", "IDPWLDAP"), text("DESCR", 64),
	text("CONNAME", 264).onlyFor("CRLLDAP", "IDPWLDAP"),
	enum("CHCKCLNT", "REQDADM", "REQUIRED", "OPTIONAL", "NONE", "ASQMGR").withDefaultFor("IDPWLDAP", "REQUIRED").onlyFor("IDPWOS", "IDPWLDAP"),
	enum("CHCKLOCL", "OPTIONAL", "REQUIRED", "REQDADM", "NONE").onlyFor("IDPWOS", "IDPWLDAP"),
	text("CLASSGRP", 128).onlyFor("IDPWLDAP"), text("CLASSUSR", 128).onlyFor("IDPWLDAP"), enum("AUTHENMD", "OS", "PAM").onlyFor("IDPWOS"),
	enum("AUTHORMD", "OS", "SEARCHGRP", "SEARCHUSR", "SRCHGRPSN").onlyFor("IDPWLDAP"),
	text("BASEDNG", 1024).onlyFor("IDPWLDAP"), text("BASEDNU", 1024).onlyFor("IDPWLDAP"),
	number("FAILDLAY", 1, 0, 60).onlyFor("IDPWOS", "IDPWLDAP"), text("FINDGRP", 128).onlyFor("IDPWLDAP"), text("GRPFIELD", 128).onlyFor("IDPWLDAP"),
	text("LDAPUSER", 1024).onlyFor("CRLLDAP", "IDPWLDAP"), text("LDAPPWD", 32).onlyFor("CRLLDAP", "IDPWLDAP"),
	enum("NESTGRP", "NO", "YES").onlyFor("IDPWLDAP"), text("OCSPURL", 256).onlyFor("OCSP"), enum("SECCOMM", "NO", "YES", "ANON").onlyFor("IDPWLDAP"),
	text("SHORTUSR", 128).onlyFor("IDPWLDAP"), text("USRFIELD", 128).onlyFor("IDPWLDAP"), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
}

var commInfoAttributes = []Attribute{
	enum("BRIDGE", "ENABLED", "DISABLED"), number("CCSID", 0, 0, 65535, "ASPUB").withDefault("ASPUB"), number("COMMEV", 0, 0, 0, "DISABLED", "ENABLED", "EXCEPTION").withDefault("DISABLED"),
	text("DESCR", 64), number("ENCODING", 0, 0, maxNumber, "ASPUB", "NORMAL", "REVERSED", "S390", "TNS").withDefault("ASPUB"),
	text("GRPADDR", 1024), number("MCHBINT", 2000, 0, 999999), text("MCPROP", 64).withDefault("ALL"), number("MONINT", 60, 0, 999999),
	number("MSGHIST", 100, 0, maxNumber), enum("NSUBHIST", "NONE", "ALL"), number("PORT", 1414, 0, 65535), readOnly("ALTDATE", ""), readOnly("ALTTIME", ""),
}
