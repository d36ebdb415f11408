package classify

import (
	"slices"

	"github.com/mqhk/mqhk/core/mq"
)

// MQSC

// mqscVerbs lists all MQSC verbs. Each can be abbreviated to three or more letters if
// that is unambiguous: DIS, ALT, DEF, REC, but not RES.
var mqscVerbs = []string{
	"ALTER", "ARCHIVE", "BACKUP", "CLEAR", "DEFINE", "DELETE", "DISPLAY", "MOVE", "PING", "PURGE", "RECOVER",
	"REFRESH", "RESET", "RESOLVE", "RESUME", "RVERIFY", "SET", "START", "STOP", "SUSPEND",
}

// mqscSynonyms maps the documented short names of object types to their full names.
var mqscSynonyms = map[string]string{
	"Q": "QUEUE", "QL": "QLOCAL", "QA": "QALIAS", "QR": "QREMOTE", "QM": "QMODEL", "QC": "QCLUSTER", "QS": "QSTATUS",
	"CHL": "CHANNEL", "CHS": "CHSTATUS", "CHI": "CHINIT", "PRO": "PROCESS", "NL": "NAMELIST", "STC": "STGCLASS",
	"LSTR": "LISTENER", "SEC": "SECURITY", "TPS": "TPSTATUS", "SBS": "SBSTATUS", "CS": "CMDSERV", "THD": "THREAD",
	"ARC": "ARCHIVE", "BP": "BUFFPOOL",
}

// mqscOperatorOnly lists commands of the class [Never], which only an operator may run.
// mqscClass also gives that class to RECOVER, to any command with ARCHLOG, and to SUSPEND
// or RESUME QMGR LOG.
var mqscOperatorOnly = []string{"RESET CFSTRUCT", "RESET SMDS", "STOP SMDSCONN"}

// mqscRefused lists known commands that are refused, with the reason.
var mqscRefused = map[string]string{
	"DELETE CFSTRUCT": "it also deletes the record of the structure's backups",
	"DELETE PSID":     "it deletes the messages on the page set",
	"SET LOG":         "it changes how many archive logs the BSDS records",
	"SET ARCHIVE":     "it changes how long archive logs are kept",
	"STOP QMGR":       "it ends the queue manager",
	"DEFINE SERVICE":  runsProgram,
	"ALTER SERVICE":   runsProgram,
	"DELETE SERVICE":  runsProgram,
	"START SERVICE":   runsProgram,
	"STOP SERVICE":    runsProgram, // STOPCMD
	"DEFINE PROCESS":  runsProgram,
	"ALTER PROCESS":   runsProgram,
	"DELETE PROCESS":  runsProgram,
}

const runsProgram = "it controls a program that MQ runs, which cannot be checked"

// mqscProgramKeywords lists the attributes that select, start or pass data to a program,
// apart from the exits, whose keywords end in EXIT. LIKE can copy any of them.
var mqscProgramKeywords = []string{
	"SCYDATA", "MSGDATA", "SENDDATA", "RCVDATA", "MRDATA", "CLWLDATA", // passed to exits
	"PROCESS", "PRO", "INITQ", "TRIGGER", "TRIGDATA", // triggering
	"SSLCRYP",         // names a library
	"PARM", "ENVPARM", // z/OS: substituted in the started task
	"LIKE",
}

// mqscResetTypes lists the allowed types of RESET QMGR.
var mqscResetTypes = []string{"ADVANCELOG", "STATISTICS", "PUBSUB", "REDUCELOG"}

// mqscObjectTypes lists the object types of DEFINE, ALTER and DELETE.
var mqscObjectTypes = []string{
	"AUTHINFO", "CFSTRUCT", "CHANNEL", "COMMINFO", "LISTENER", "NAMELIST", "QALIAS", "QLOCAL", "QMODEL",
	"QREMOTE", "STGCLASS", "SUB", "TOPIC", "BUFFPOOL", "PSID",
}

// mqscChanges maps each verb to the object types that it may change. PING counts as a
// change because it sends data. mqscOperatorOnly and mqscRefused take precedence.
var mqscChanges = map[string][]string{
	"ALTER":   slices.Concat(mqscObjectTypes, []string{"QMGR", "SMDS", "SECURITY", "TRACE"}),
	"ARCHIVE": {"LOG"},
	"BACKUP":  {"CFSTRUCT"},
	"CLEAR":   {"QLOCAL", "TOPICSTR"},
	"DEFINE":  slices.Concat(mqscObjectTypes, []string{"LOG", "MAXSMSGS"}),
	"DELETE":  slices.Concat(mqscObjectTypes, []string{"AUTHREC", "POLICY"}),
	"MOVE":    {"QLOCAL"},
	"PING":    {"CHANNEL", "QMGR"},
	"PURGE":   {"CHANNEL"},
	"REFRESH": {"CLUSTER", "QMGR", "SECURITY"},
	"RESET":   {"CHANNEL", "CLUSTER", "QMGR", "QSTATS", "TPIPE"},
	"RESOLVE": {"CHANNEL", "INDOUBT"},
	"RESUME":  {"QMGR"},
	"RVERIFY": {"SECURITY"},
	"SET":     {"AUTHREC", "CHLAUTH", "POLICY", "SYSTEM"},
	"START":   {"CHANNEL", "CHINIT", "CMDSERV", "LISTENER", "QMGR", "SMDSCONN", "TRACE"},
	"STOP":    {"CHANNEL", "CHINIT", "CMDSERV", "CONN", "LISTENER", "TRACE"},
	"SUSPEND": {"QMGR"},
}

// IBM i control language (CL)

// clLibraries are the libraries that may qualify a command. A command of the same name in
// any other library is a user program.
var clLibraries = []string{"", "QSYS", "QMQM", "*LIBL", "*SYSTEM", "*NLVLIBL"}

// clRelease lists commands that always release receivers, that is, delete them or free
// their storage.
var clRelease = []string{"DLTJRNRCV"}

// clReleaseOptions maps a command to the parameter values that make it release receivers.
var clReleaseOptions = map[string][]string{
	"SAVOBJ": {"*FREE", "*DELETE"},
	"SAVLIB": {"*FREE", "*DELETE"},
	"DLTOBJ": {"*JRNRCV", "*ALL"},
}

// clOperatorOnly lists commands of the class [Never], which only an operator may run.
var clOperatorOnly = []string{"RCRMQMOBJ"}

// clWrappers lists commands that run another command, a program or a script.
var clWrappers = []string{
	"CALL", "CALLPRC", "TFRCTL", "SBMJOB", "SBMDBJOB", "SBMRMTCMD", "SBMNETJOB", "RUNRMTCMD", "STRRMTCMD", "BCHJOB",
	"QSH", "STRQSH", "QP2TERM", "CALLQP2", "RUNSQL", "RUNSQLSTM", "STRSQL", "STRQMQRY", "RUNQRY", "STRREXPRC",
	"STRPASTHR", "STRTCPTELN", "TELNET", "SSH", "FTP", "STRTCPFTP", "RUNJVA", "JAVA", "SQL", "SYSTEM",
	"QCMDEXC", "QCAPCMD", "QCMD", "CMDEXC", "ADDJOBSCDE", "CHGJOBSCDE", "STRMQMMQSC", "RUNMQSC", "EVOKE",
	"IF", "ELSE", "DO", "DOWHILE", "DOUNTIL", "DOFOR", "WHEN", "OTHERWISE", "MONMSG", "CALLSUBR", "ON", "CHGCMDDFT",
}

// clRefused lists known commands that are refused, with the reason.
var clRefused = map[string]string{
	"DSPJRN":    "journal entries contain message bodies",
	"RCVJRNE":   "journal entries contain message bodies",
	"RTVJRNE":   "journal entries contain message bodies",
	"DSPMQMMSG": "it shows message bodies",
	"WRKMQMMSG": "it shows message bodies",
	"DSPPFM":    "it shows the contents of a file, including save files",
	"ENDMQM":    "it ends the queue manager",
	"STRMQM":    "it starts the queue manager, which is a recovery",
	"DLTMQM":    "it deletes the queue manager",
}

// clChanges lists the allowed changes and the keywords that each may use. Some of the
// omitted CHGJRN keywords stop journaling.
var clChanges = map[string][]string{
	"CHGJRN":    {"JRN", "JRNRCV", "SEQOPT", "TEXT"},
	"RCDMQMIMG": {"OBJ", "OBJTYPE", "MQMNAME", "DSPJRNDTA"},
	"SAVOBJ": {"OBJ", "LIB", "DEV", "OBJTYPE", "SAVF", "VOL", "SEQNBR", "EXPDATE", "ENDOPT", "STG", "PRECHK", "SAVACT",
		"DTACPR", "COMPACT", "TGTRLS", "UPDHST", "ASPDEV", "OUTPUT"},
	"CRTSAVF": {"FILE", "TEXT", "AUT", "MAXRCDS", "ASP"},
}

// clDisplays lists read-only commands that print their output in a batch job. A DSP
// prefix alone does not make a command safe.
var clDisplays = []string{
	"CHKOBJ", "DSPASPSTS", "DSPAUTL", "DSPDTAARA", "DSPF", "DSPFD", "DSPJOB", "DSPJOBLOG", "DSPJRNRCVA", "DSPLIB",
	"DSPLIBD", "DSPLIBL", "DSPLOG", "DSPMQM", "DSPMQMAUT", "DSPMQMAUTI", "DSPMQMCHL", "DSPMQMCSVR", "DSPMQMOBJN",
	"DSPMQMQ", "DSPMQMSTS", "DSPMQMVER", "DSPMSG", "DSPMSGD", "DSPOBJAUT", "DSPOBJD", "DSPPTF",
	"DSPRCDLCK", "DSPSAVF", "DSPSBSD", "DSPSFWRSC", "DSPSYSSTS", "DSPSYSVAL", "DSPUSRPRF",
	"RTVJOBA", "RTVLIBD", "RTVNETA", "RTVOBJD", "RTVSYSVAL",
}

// clPanels lists interactive commands that are allowed only with OUTPUT(*PRINT).
var clPanels = []string{
	"WRKACTJOB", "WRKASPJOB", "WRKDSKSTS", "WRKJOB", "WRKJRNA", "WRKMQM", "WRKMQMCHL", "WRKMQMCHST", "WRKMQMCONN",
	"WRKMQMJRN", "WRKMQMLSR", "WRKMQMQ", "WRKMQMQSTS", "WRKMQMSTS", "WRKMQMTRN", "WRKOBJLCK", "WRKSBS", "WRKSBSJOB",
	"WRKSPLF", "WRKSYSSTS", "WRKSYSVAL", "WRKUSRJOB",
}

// Control commands (CTL)

// controlDisplays lists read-only commands. dmpmqlog reads the log of a stopped
// queue manager; id shows the user and groups.
var controlDisplays = []string{"ID", "DSPMQ", "DSPMQVER", "DSPMQINF", "DSPMQINST", "DSPMQFLS", "DSPMQTRN", "DSPMQAUT", "DSPMQCSV", "DMPMQLOG", "DMPMQCFG", "DMPMQAUT"}

// controlChanges lists the allowed changes.
var controlChanges = []string{"RCDMQIMG"}

// controlOperatorOnly lists commands of the class [Never], which only an operator may
// run.
var controlOperatorOnly = []string{"RCRMQOBJ"}

// controlWrappers lists commands that run another command or a script.
var controlWrappers = []string{
	"SH", "BASH", "KSH", "ZSH", "CSH", "DASH", "CMD", "POWERSHELL", "PWSH", "ENV", "EXEC", "EVAL", "SOURCE", "SUDO", "SU",
	"DOAS", "RUNAS", "NOHUP", "NICE", "TIMEOUT", "TIME", "XARGS", "FIND", "SSH", "RSH", "AT", "BATCH", "CRONTAB",
	"RUNMQSC", "SYSTEM", "QSH", "PYTHON", "PYTHON3", "PERL", "AWK", "SETSID", "SCREEN", "TMUX", "BUSYBOX", "DB2",
}

// controlFileCommands lists commands that can remove or overwrite files.
var controlFileCommands = []string{"RM", "RMDIR", "UNLINK", "DEL", "ERASE", "MV", "MOVE", "REN", "RENAME", "SHRED", "TRUNCATE", "CP", "COPY", "DD", "LN", "TEE", "GZIP", "COMPRESS"}

// controlArgChecks holds the checks for commands whose arguments are restricted.
var controlArgChecks = map[string]func(words []string) error{
	"ID":       checkIDArgs,
	"RCDMQIMG": checkImageArgs,
}

// imageTypes lists the object types of rcdmqimg. The value is true if the type takes an
// object name (IBM topic "rcdmqimg (record media image)"). The type clchltab is omitted
// because it applies only to rcrmqobj.
var imageTypes = map[string]bool{
	"all": true, "*": true, "authinfo": true, "catalog": true, "channel": true, "chl": true, "clcn": true, "clntconn": true,
	"comminfo": true, "ctlg": true, "listener": true, "lstr": true, "namelist": true, "nl": true, "prcs": true, "process": true,
	"q": true, "qa": true, "qalias": true, "ql": true, "qlocal": true, "qm": true, "qmodel": true, "qr": true, "qremote": true,
	"queue": true, "service": true, "srvc": true, "top": true, "topic": true,
	"qmgr": false, "syncfile": false,
}

// SQL services and Db2 tables

// allowedSchemas lists the schemas that may be queried; the first is the default. They
// hold the IBM i services and the z/OS shared repository.
var allowedSchemas = map[mq.Language][]string{mq.SQL: {"QSYS2", "SYSTOOLS"}, mq.DB2: {"CSQ"}}

// forbiddenServices lists services in those schemas that have side effects or expose
// message bodies.
var forbiddenServices = []string{
	"QSYS2.QCMDEXC", "SYSTOOLS.QCMDEXC", "SYSTOOLS.DELETE_OLD_JOURNAL_RECEIVERS", "QSYS2.DISPLAY_JOURNAL", "QSYS2.ASSOCIATE_JOURNAL_RECEIVER",
	"CSQ.ADMIN_B_MESSAGES", "CSQ.ADMIN_MSGS_BAUX1", "CSQ.ADMIN_MSGS_BAUX2", "CSQ.ADMIN_MSGS_BAUX3", "CSQ.ADMIN_MSGS_BAUX4",
}

// z/OS: the catalog utility IDCAMS and the console (MVS)

// listcatKeywords lists the allowed parameters of LISTCAT, the only IDCAMS display.
// OUTFILE is omitted because it writes to a data set.
var listcatKeywords = []string{
	"ENTRIES", "ENTRY", "ENT", "LEVEL", "LVL", "CATALOG", "CAT", "ALL", "NAME", "HISTORY", "HIST", "VOLUME", "VOL", "ALLOCATION", "ALLOC",
	"CLUSTER", "CL", "DATA", "INDEX", "IX", "NONVSAM", "NVSAM", "GENERATIONDATAGROUP", "GDG", "ALIAS", "CREATION", "CREAT",
	"EXPIRATION", "EXPIR", "LIBRARY", "USERCATALOG", "UCAT",
}

// consoleWrappers lists commands that start a program or forward a command.
var consoleWrappers = []string{"RO", "ROUTE", "S", "START", "F", "MODIFY", "E", "RESET"}
