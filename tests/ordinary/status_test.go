package ordinary

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// outcomes lists values, separated by commas, by the alarm that they cause.
type outcomes map[finding.Code]string

const (
	noAlarm    finding.Code = ""
	notRunning              = finding.QueueManagerNotRunning
	// invented stands for any value that IBM does not document.
	invented = "NOVEL"

	managerDown   = "DISPLAY QMSTATUS ALL\nAMQ8146E: IBM MQ queue manager not available.\n>>>"
	remoteJournal = ">>> SQL ORDERS: QSYS2.REMOTE_JOURNAL_INFO\n" +
		"SOURCE_JOURNAL_LIBRARY,SOURCE_JOURNAL,REMOTE_DATABASE_NAME,ESTIMATED_TIME_BEHIND,REMOTE_JOURNAL_STATE,DELIVERY_MODE\nQMORDERS,AMQAJRN,RDB2,0,"
)

// statusFields has each status that mqhk reads, with the values that IBM documents; see
// docs/development/evidence.md. The edits of the example are pairs of a pattern and its
// replacement, in which @ is the value.
var statusFields = []struct {
	name, example string
	edits         []string
	outcomes      outcomes
}{
	{"QMSTATUS", "qm1", []string{`STATUS\(RUNNING\)`, "STATUS(@)"},
		outcomes{noAlarm: "RUNNING", notRunning: "STARTING,QUIESCING,NOVEL"}},
	{"QUORUM", "qm1", []string{`STANDBY\(NOPERMIT\)`, "QUORUM(@)"},
		outcomes{noAlarm: "3/3, ", finding.QuorumReduced: "2/3,1/3,NOVEL"}},
	{"dspmq", "qm1", []string{`STATUS\(Running\)`, "STATUS(@)", `(?s)DISPLAY QMSTATUS ALL\n.*?>>>`, managerDown},
		outcomes{
			noAlarm: "Running as standby,Running elsewhere,Replica,Recovery group leader",
			notRunning: "Starting,Quiescing,Ending immediately,Ending pre-emptively,Ended normally,Ended immediately," +
				"Ended unexpectedly,Ended pre-emptively,Status not available,NOVEL,Running NOVEL,Recovery NOVEL",
		}},

	{"QMSTATUS", "orders", []string{`STATUS\(RUNNING\)`, "STATUS(@)"},
		outcomes{noAlarm: "RUNNING", notRunning: "STARTING,QUIESCING,NOVEL"}},
	{"journal", "orders", []string{`JOURNAL_TYPE,`, "${0}JOURNAL_STATE,", `\*LOCAL,`, "${0}*@,"},
		outcomes{noAlarm: "ACTIVE", finding.LogError: "STANDBY,INACTIVE,NOVEL"}},
	{"old receiver", "orders", []string{`AMQA000031,SAVED`, "AMQA000031,@"},
		outcomes{noAlarm: "ONLINE,SAVED,FREED,PARTIAL", finding.StateUnknown: invented}},
	{"needed receiver", "orders", []string{`\nAMQA000038,\w+`, "\nAMQA000038,@"},
		outcomes{noAlarm: "ONLINE,SAVED", finding.SegmentUnreadable: "FREED,PARTIAL,NOVEL"}},
	{"remote journal", "orders", []string{`,1230516,0\n`, ",1230516,1\n" + remoteJournal + "@,SYNC\n"},
		outcomes{noAlarm: "ACTIVE", finding.RemoteJournalBehind: "INACTIVE,FAILED,CTLINACT,PENDING,INACTPEND,NOVEL"}},
	{"delivery mode", "orders", []string{`,1230516,0\n`, ",1230516,1\n" + remoteJournal + "ACTIVE,@\n"},
		outcomes{noAlarm: "SYNC,ASYNC", finding.RemoteJournalBehind: "SYNCPEND,ASYNCPEND,NOVEL"}},

	// No ledger has seen this member running; see stopped_members.txtar in tests/alarms.
	{"member", "qsg1", []string{`(!QMA2    )ACTIVE`, "${1}@"},
		outcomes{noAlarm: "ACTIVE,INACTIVE,CREATED", notRunning: "FAILED,UNKNOWN,NOVEL"}},
	{"Db2", "qsg1", []string{`(!QMA2 .* DB2P )ACTIVE`, "${1}@"},
		outcomes{noAlarm: "ACTIVE", finding.StructureError: "PENDING,FAILED,INACTIVE,UNKNOWN,NOVEL"}},
	{"structure", "qsg1", editAttribute("TYPE(SUMMARY)", "CFSTATUS(APPSTR1)", "STATUS"),
		outcomes{noAlarm: "ACTIVE,NOTFOUND,INBACKUP", finding.StructureFailed: "FAILED", finding.BackupUnusable: "INRECOVER", finding.StructureError: "UNKNOWN,NOVEL"}},
	{"unrecoverable structure", "qsg1", editAttribute("TYPE(SUMMARY)", "CFSTATUS(APPSTR2)", "STATUS"),
		outcomes{noAlarm: "NOTFOUND", finding.StructureError: "FAILED,UNKNOWN,NOVEL"}},
	{"administration structure", "qsg1", editAttribute("TYPE(SUMMARY)", "CFSTATUS(CSQ_ADMIN)", "STATUS"),
		outcomes{finding.BackupUnusable: "FAILED,NOTFOUND,INRECOVER,UNKNOWN,NOVEL"}},
	{"backup", "qsg1", editAttribute("TYPE(BACKUP)", "CFSTATUS(APPSTR1)", "STATUS"),
		outcomes{noAlarm: "ACTIVE,INBACKUP", finding.NeverBackedUp: "NONE", finding.BackupUnusable: "FAILED,INRECOVER", finding.StructureError: "UNKNOWN,NOVEL"}},
	{"connection", "qsg1", editAttribute("TYPE(CONNECT)", "CFSTATUS(APPSTR1)", "STATUS"),
		outcomes{noAlarm: "ACTIVE,NONE", finding.StructureError: "FAILED,UNKNOWN,NOVEL"}},
	{"SMDS", "qsg1", editAttribute("TYPE(SMDS)", "CFSTATUS(CSQSYSAPPL)", "STATUS"),
		outcomes{noAlarm: "ACTIVE,NOTFOUND,NEW,EMPTY,RECOVERED", finding.StructureFailed: "FAILED,INRECOVER", finding.StructureError: invented}},
	{"ACCESS", "qsg1", editAttribute("TYPE(SMDS)", "CFSTATUS(CSQSYSAPPL)", "ACCESS"),
		outcomes{noAlarm: "ENABLED", finding.StructureFailed: "SUSPENDED", finding.DataSetUnavailable: "DISABLED", finding.StructureError: invented}},
	{"SMDSCONN", "qsg1", editAttribute("SMDSCONN(*) CFSTRUCT(CSQSYSAPPL)", "", "STATUS"),
		outcomes{noAlarm: "OPEN,OPENING,CLOSED,CLOSING", finding.DataSetUnavailable: "NOTENABLED,ALLOCFAIL,OPENFAIL,STGFAIL,DATAFAIL", finding.StructureError: invented}},
	{"AVAIL", "qsg1", editAttribute("SMDSCONN(*) CFSTRUCT(CSQSYSAPPL)", "", "AVAIL"),
		outcomes{noAlarm: "NORMAL", finding.DataSetUnavailable: "ERROR,STOPPED", finding.StructureError: invented}},
	{"EXPANDST", "qsg1", editAttribute("SMDSCONN(*) CFSTRUCT(CSQSYSAPPL)", "", "EXPANDST"),
		outcomes{noAlarm: "NORMAL", finding.ExpansionFailed: "FAILED,MAXIMUM", finding.StructureError: invented}},
	{"OFFLOAD", "qsg1", []string{`(OFFLOAD +)YES`, "${1}@"},
		outcomes{noAlarm: "YES", finding.SegmentAtRisk: "NO"}},
	{"offload", "qsg1", []string{`(Offload task is )AVAILABLE`, "${1}@"},
		outcomes{noAlarm: "AVAILABLE,BUSY,ALLOCATING ARCHIVE,COPYING BSDS,COPYING LOG", finding.LogError: invented}},
	{"active log", "qsg1", []string{`(21:36 +STATUS=)REUSABLE`, "${1}@"},
		outcomes{noAlarm: "REUSABLE,NOTREUSABLE,TRUNCATED", finding.LogError: "STOPPED", finding.ResponseInvalid: invented}},
	{"page set", "qsg1", []string{`_  1     1    20157.*`, "_  1  @"},
		outcomes{noAlarm: "is not defined,has never been online", finding.ObjectDamaged: "OFFLINE,SUSPENDED"}},
}

// editAttribute returns the edit for the first attribute after object in the response to a query.
func editAttribute(query, object, attribute string) []string {
	return []string{`(?s)\A(.*?>>>[^\n]*` + regexp.QuoteMeta(query) + `.*?` + regexp.QuoteMeta(object) + `.*?\n` + attribute + `\()\w+`, "${1}@"}
}

// TestStatusValues puts each value into an example, and checks the alarms that it adds.
func TestStatusValues(t *testing.T) {
	testrun.Integration(t)
	before := map[string][]finding.Subject{} // by example
	for _, field := range statusFields {
		t.Run(field.example+"/"+field.name, func(t *testing.T) {
			content, err := os.ReadFile("../../examples/" + field.example + ".mqt")
			if err != nil {
				t.Fatal(err)
			}
			template := string(content)
			if _, ok := before[field.example]; !ok {
				before[field.example] = alarmsOf(t, template)
			}
			for edit := range slices.Chunk(field.edits, 2) {
				template = regexp.MustCompile(edit[0]).ReplaceAllString(template, strings.ReplaceAll(edit[1], "@", invented))
			}
			for want, values := range field.outcomes {
				for value := range strings.SplitSeq(values, ",") {
					var added []finding.Code
					for _, alarm := range alarmsOf(t, strings.ReplaceAll(template, invented, value)) {
						if !slices.Contains(before[field.example], alarm) {
							added = append(added, alarm.Code)
						}
					}
					isRight := slices.Contains(added, want) || want == noAlarm && len(added) == 0
					if !isRight {
						t.Errorf("%s: got the alarms %v, want [%s]", value, added, want)
					}
				}
			}
		})
	}
}

func alarmsOf(t *testing.T, transcript string) []finding.Subject {
	path := filepath.Join(t.TempDir(), "site.mqt")
	writeFile(t, path, transcript)
	report := execute(t, "plan", "--policy", "conservative", "--transcript", path, "--format", "json", "--fail-on", "never")
	var alarms []finding.Subject
	for _, task := range report.Targets {
		if task.Error != "" {
			t.Errorf("task %s: %s", task.Task, task.Error)
		}
		for _, f := range task.Findings {
			if f.Severity > finding.Info {
				alarms = append(alarms, f.Subject())
			}
		}
	}
	return alarms
}
