package varianttest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/variant"
)

var (
	groupSite = []string{"group"}
	restSite  = []string{"rest"}
)

// zosLRSN matches the LRSNs of the years in which the sites run.
const zosLRSN = `\b([D-F][0-9A-F]{11})\b`

var zos = slices.Concat(zosLogMaps, zosReports, zosStructures, zosConnections)

var zosLogMaps = []Variant{
	{Name: "current-log-without-lrsn", Doc: "CSQJU004 prints no LRSN for the current active log.",
		Layout: replace(`^CSQJU004`, `(?m)^ STARTLRSN=.*\n`, "")},
	{Name: "log-map-like-db2", Doc: "CSQJU004 prints Julian dates, PASSWORD= and a bare CATALOGUED, as Db2's DSNJU004 does.", Sites: groupSite,
		Layout: replaceEach(`^CSQJU004`, `(\d{4})-01-(\d\d)`, "$1.0$2", `STATUS=`, "PASSWORD=(NULL) STATUS=", `CATALOGUED=YES`, "\n    CATALOGUED")},
	{Name: "log-map-old-restart", Doc: "CSQJU004 prints an unused restart record instead of CSQJ401E.", Sites: groupSite,
		Layout: replace(`^CSQJU004`, `CSQJ401E.*`, "CONDITIONAL RESTART CONTROL RECORD\n **** ACTIVE CRCR RECORD ****\n NO CRCR RECORDS ARE ACTIVE")},
	{Name: "log-map-unknown-word", Doc: "An entry of CSQJU004 has a word that mqhk does not know.", Sites: groupSite,
		Layout: replace(`^CSQJU004`, `(DSN=\S+LOGCOPY\S+)`, "$1 DUPLEXED"), Warns: "CSQJU004", Stops: []string{"archive logs"}},
	{Name: "log-map-not-catalogued", Doc: "The BSDS says CATALOGUED=NO for an archive log on disk that MQ has catalogued.", Sites: groupSite,
		Layout: replace(`^CSQJU004`, `CATALOGUED=YES`, "CATALOGUED=NO"), Excludes: []variant.Name{"log-map-like-db2"}},
	{Name: "lrsn-full-clock", Doc: "An LRSN has all eight bytes of the clock.", Sites: groupSite,
		Layout: replace(`^CSQJU004|^DISPLAY USAGE`, zosLRSN, "${1}0000")},
	{Name: "backup-table-other-columns", Doc: "The columns of CSQ.ADMIN_B_STRBACKUP have other names.", Sites: groupSite,
		Layout: replace(`STRBACKUP`, `BKUP([SE])RBA`, "B${1}_RBA"), Warns: "CSQ.ADMIN_B_STRBACKUP"},
	{Name: "sms-candidate-volume", Doc: "LISTCAT shows a candidate volume after that of each archive log.", Sites: groupSite,
		Layout: replace(`^LISTCAT`, `(VOLSER-+MQA001.*)`, "$1\n        VOLSER-----------------*     DEVTYPE------X'00000000'     FSEQN------------------0")},
	{Name: "smds-extended-format", Doc: "LISTCAT shows further attributes for an SMDS.", Sites: groupSite,
		Layout: replace(`^LISTCAT ENTRIES`, `(SHROPTNS.*)`, "$1\n        UNORDERED        NOREUSE     NONSPANNED      EXTENDED     EXT-ADDR")},
}

var zosReports = []Variant{
	{Name: "group-report-framed", Doc: "DISPLAY GROUP has unbroken lines, and headings in mixed case.", Sites: groupSite,
		Layout: replaceEach(`^DISPLAY GROUP`, `(?m)^---- .*`, strings.Repeat("-", 49), `NAME NUM PREFIX   STATUS`, "Name Num Prefix   Status")},
	{Name: "restart-rba-plain-only", Doc: "Only DISPLAY USAGE without TYPE shows CSQI024I and CSQI025I.",
		Layout: replace(`TYPE\(DATASET\)`, `CSQI024I.*\n.*\n(CSQI025I.*\n)?`, "")},
	{Name: "page-set-never-online", Doc: "CSQI010I has rows of text for page sets that are not in use.", Sites: groupSite,
		Layout: replaceEach(`^DISPLAY USAGE`, `End of page set report`, "_  7 has never been online\n_  8 is not defined\n$0",
			`(?s)(CSQI070I.*?)CSQI025I[^\n]*\n`, "$1"),
		Excludes: []variant.Name{"restart-rba-plain-only"}},
	{Name: "usage-rows-wrapped", Doc: "In CSQI070I, the position is on the line below its label.", Sites: groupSite,
		Layout: replace(`TYPE\(DATASET\)`, `(Log, oldest.*?)  +`, "$1:\n          ")},
	{Name: "usage-rows-unknown", Doc: "The rows of CSQI070I have other labels.", Sites: groupSite,
		Layout: replace(`TYPE\(DATASET\)`, `oldest for page set recovery`, "first for media recovery"),
		Warns:  "DISPLAY USAGE TYPE(DATASET)", Stops: []string{"archive logs", "offline page set"}},
	{Name: "archive-report-other-id", Doc: "The report of DISPLAY ARCHIVE has another message ID.",
		Layout: replace(`^DISPLAY ARCHIVE`, `CSQJ322I`, "CSQJ323I")},
	{Name: "archive-report-unknown", Doc: "DISPLAY ARCHIVE describes its parameters in words.", Sites: groupSite,
		Layout: replaceEach(`^DISPLAY ARCHIVE`, `ARCRETN`, "Retention period", `ARCPFX`, "Prefix "), Warns: "DISPLAY ARCHIVE"},
	{Name: "smds-report-other-id", Doc: "The reports of DISPLAY USAGE TYPE(SMDS) have other message IDs.", Sites: groupSite,
		Layout: replaceEach(`USAGE TYPE\(SMDS\)`, `CSQE280I`, "CSQE281I", `CSQE285I`, "CSQE286I")},
	{Name: "smds-report-unknown", Doc: "The columns of DISPLAY USAGE TYPE(SMDS) have other headings.", Sites: groupSite,
		Layout: replace(`USAGE TYPE\(SMDS\)`, `Used`, "Busy"), Warns: "DISPLAY USAGE TYPE(SMDS)", Stops: []string{"full SMDS"}},
	{Name: "full-logs-one-copy", Doc: `"Full logs to offload" counts one copy of the log.`, Sites: groupSite,
		Layout: on(`^DISPLAY LOG`, countOneLogCopy)},
	{Name: "offload-task-wording", Doc: "DISPLAY LOG names what the offload task does, without BUSY.", Sites: groupSite,
		Layout: replace(`^DISPLAY LOG`, `BUSY, allocating`, "allocating")},
	{Name: "console-other-texts", Doc: "The console messages about backups and SMDS have other texts.", Sites: groupSite,
		Layout: rewordConsole},
}

var zosStructures = []Variant{
	{Name: "smds-status-rejected", Doc: "DISPLAY CFSTATUS TYPE(SMDS) fails in a group without SMDS.", Sites: restSite,
		Layout: replace(`CFSTATUS.*TYPE\(SMDS\)`, `(?s).*CSQM297I (\S+).*`, "CSQN205I   COUNT=       3, RETURN=0000000C, REASON=00000008\n"+
			"CSQM090E $1 CSQMDRTC FAILURE REASON CODE X'00D44001'\nCSQ9023E $1 CSQMDRTC ' DISPLAY CFSTATUS' ABNORMAL COMPLETION\n")},
	{Name: "unused-structure-notfound", Doc: "The backup of a structure that was never allocated has STATUS(NOTFOUND).", Sites: groupSite,
		Layout: on(`^DISPLAY CFST`, addUnusedStructure)},
	{Name: "running-backup-hides-last", Doc: "While a backup runs, DISPLAY CFSTATUS TYPE(BACKUP) shows no backup.", Sites: groupSite,
		Layout: replace(`TYPE\(BACKUP\)`, `(?s)(STATUS\(INBACKUP\)\s+)QMNAME.*?LOGS\(.*?\)`, "${1}QMNAME( )")},
	{Name: "lost-connection-none", Doc: "A member that has lost a structure shows STATUS(NONE).", Sites: groupSite,
		Layout: replace(`TYPE\(CONNECT\)`, `STATUS\(FAILED\)`, "STATUS(NONE)")},
	{Name: "blank-attributes-omitted", Doc: "DISPLAY CFSTRUCT, CFSTATUS and CONN omit attributes without a value.",
		Layout: replace(`^DISPLAY (CFST|CONN)`, `(?m)^ *\w+\( *\)\n`, "")},
	{Name: "status-named-cfstruct", Doc: "DISPLAY CFSTATUS names a structure with CFSTRUCT.", Sites: groupSite,
		Layout: replace(`^DISPLAY CFSTATUS`, `CFSTATUS\(`, "CFSTRUCT(")},
}

var zosConnections = []Variant{
	{Name: "cmdscope-without-csqn121", Doc: "Only the command prefix tells which member has replied to CMDSCOPE.",
		Layout: replace(`CMDSCOPE`, `CSQN121I.*\n`, "")},
	{Name: variant.ReportInOneString, Doc: "mqweb returns a report of several lines as one string.", Sites: restSite},
	{Name: "mqweb-other-object-ids", Doc: "The messages that show structures have other IDs, and no padding.", Sites: restSite,
		Layout: replaceEach(`^DISPLAY CFST`, `CSQM201I (\S+) .*\n`, "CSQM499I $1 ", `\)\n`, ") ", `END \w+ DETAILS`, "")},
	{Name: "log-map-without-csqj200", Doc: "The output of CSQJU004 does not end with CSQJ200I.",
		Layout: replace(`^CSQJU004`, ` CSQJ200I.*\n`, "")},
	{Name: "migrate-without-arc1000", Doc: "DFSMShsm sends ARC1000I to the user instead of the job.", Sites: restSite,
		Layout: replace(`^HMIGRATE`, `ARC1000I.*`, "")},
	{Name: "delete-other-message", Doc: "IDCAMS confirms DELETE with another message than IDC0550I.", Sites: groupSite,
		Layout: replace(`^DELETE '`, `IDC0550I ENTRY \(A\)`, "IDC0896I MIGRATED ENTRY")},
}

// replaceEach is like replace, for pairs of a pattern and its replacement.
func replaceEach(request string, pairs ...string) func(*variant.Reply) {
	var layouts []func(*variant.Reply)
	for pair := range slices.Chunk(pairs, 2) {
		layouts = append(layouts, replace(request, pair[0], pair[1]))
	}
	return func(reply *variant.Reply) {
		for _, layout := range layouts {
			layout(reply)
		}
	}
}

var fullLogCounts = regexp.MustCompile(`\d+ of \d+`)

func countOneLogCopy(reply *variant.Reply) {
	reply.Body = fullLogCounts.ReplaceAllStringFunc(reply.Body, func(counts string) string {
		var full, total int
		_, _ = fmt.Sscanf(counts, "%d of %d", &full, &total) // the pattern has matched
		return fmt.Sprintf("%d of %d", full/2, total/2)
	})
}

var consoleText = regexp.MustCompile(`(CSQE(?:12[01]|2\d\d)[IE] \S+) .*`)

func rewordConsole(reply *variant.Reply) {
	if reply.Language == mq.Syslog {
		reply.Body = consoleText.ReplaceAllString(reply.Body, "$1 Another text")
	}
}

var structureCount = regexp.MustCompile(`CSQM293I (\S+).*`)

// addUnusedStructure puts the structure in place of the count. The simulator allocates all of its own.
func addUnusedStructure(reply *variant.Reply) {
	attributes := map[string]string{
		"DISPLAY CFSTRUCT(*) ALL":           "CFSTRUCT(SPARE) CFLEVEL(4) RECOVER(YES)",
		"DISPLAY CFSTATUS(*) TYPE(SUMMARY)": "CFSTATUS(SPARE) TYPE(SUMMARY) CFTYPE(APPL) STATUS(NOTFOUND)",
		"DISPLAY CFSTATUS(*) TYPE(BACKUP)":  "CFSTATUS(SPARE) TYPE(BACKUP) STATUS(NOTFOUND) QMNAME( ) BKUPERBA( )",
	}[reply.Request]
	if attributes != "" {
		reply.Body = structureCount.ReplaceAllString(reply.Body, "CSQM201I $1 "+attributes)
	}
}
