package zos_test

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/transcript"
)

// jobLogDate is the line that gives the date of the following messages in a job log.
const jobLogDate = "00.00.01 STC00123 ---- THURSDAY,  28 MAY 2026 ----\n"

// editedExample reads the group in examples/qsg1.mqt, which was observed at 02:00 on 28
// May 2026. oldNew holds pairs of strings; the first occurrence of each old string is
// replaced with the new one before the transcript is parsed.
func editedExample(t *testing.T, wanted zos.DataKinds, oldNew ...string) *zos.Group {
	t.Helper()
	data, err := os.ReadFile("../../../examples/qsg1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	for i := 0; i < len(oldNew); i += 2 {
		if !strings.Contains(text, oldNew[i]) {
			t.Fatalf("the example lacks %q", oldNew[i])
		}
		text = strings.Replace(text, oldNew[i], oldNew[i+1], 1)
	}
	g := readGroup(t, []byte(text), wanted)
	return &g
}

// summarize lists the severity and code of each finding.
func summarize(findings []finding.Finding) string {
	var parts []string
	for _, f := range findings {
		parts = append(parts, fmt.Sprintf("%s %s", f.Severity, f.Code))
	}
	return strings.Join(parts, ", ")
}

// The severity of a logged error depends on whether the group's current status still
// shows the problem. Each case adds lines to the example's system log and edits its
// responses; see editedExample.
//
// To offload is to copy a full active log to an archive log. In the system log, CSQJ003I
// reports a successful offload, and a prefix such as !QMA1 names the member. The edits
// change these lines of the response to DISPLAY LOG:
//
//	1      5   MQP.QMA1.LOGCOPY1.DS01     the current active log of copy 1 is 5% full
//	Full logs to offload - 0 of 4         none of the 4 active logs is waiting
func TestFailures(t *testing.T) {
	const offloadFailed = "01.50.00 CSQJ115E !QMA1 OFFLOAD FAILED\n"
	const structureFailed = "01.50.00 CSQE035E !QMA1 Structure APPSTR1 in failed state\n"
	const connectionLost = "01.50.00 CSQE007I !QMA1 EEPLLOSSCONN event received for structure APPSTR1\n"
	oneLogWaiting := []string{"0 of 4", "1 of 4"}
	statusFailed := []string{"CFTYPE(APPL)\nSTATUS(ACTIVE)", "CFTYPE(APPL)\nSTATUS(FAILED)"}
	for name, test := range map[string]struct {
		log   string   // lines to add to the system log
		edits []string // pairs of old and new text
		want  string   // the findings, as formatted by summarize
	}{
		"normal offload":                        {"01.50.00 *07 CSQJ008E !QMA1 1 OF 4 ACTIVE LOGS ARE FULL\n", oneLogWaiting, ""},
		"the last active log is in use":         {"", []string{"0 of 4", "3 of 4"}, "warning log-full"},
		"the last active log is full":           {"", []string{"0 of 4", "3 of 4", "1      5 ", "1    100 ", "2      5 ", "2    100 "}, "critical log-full"},
		"all logs full":                         {"", []string{"0 of 4", "4 of 4"}, "critical log-full"},
		"offload keeps failing":                 {offloadFailed + offloadFailed, oneLogWaiting, "critical log-error"},
		"offload failed, but no log is waiting": {offloadFailed, nil, "info log-error"},
		"a later offload succeeded":             {offloadFailed + "01.51.00 CSQJ003I !QMA1 X\n", oneLogWaiting, "warning log-error"},
		"only another member offloaded later":   {offloadFailed + "01.51.00 CSQJ003I !QMA2 X\n", oneLogWaiting, "critical log-error"},
		"the error is newer than the status":    {"02.01.00 CSQJ111A !QMA1 OUT OF SPACE\n", nil, "critical log-error"},
		"an old error is resolved":              {"2026-05-01 " + offloadFailed, nil, "info log-error"},
		"an old error is unresolved":            {"2026-05-01 " + offloadFailed, oneLogWaiting, "critical log-error"},
		"an unknown error without a time":       {"CSQJ999E !QMA1 X\n", nil, "warning log-error"},
		"one log copy is inactive":              {"CSQJ004I !QMA1 ACTIVE LOG COPY 2 INACTIVE\n", nil, "warning log-error"},
		"structure failed":                      {structureFailed, statusFailed, "critical structure-failed"},
		"structure recovered":                   {structureFailed, nil, "info structure-error"},
		"a shared message data set failed":      {"CSQE241I !QMA1 SMDS(QMA1) CFSTRUCT(APPSTR1) now has STATUS(FAILED)\n", nil, "warning structure-error"},
		"the offload is behind":                 {"", []string{"0 of 4", "5 of 20"}, "warning log-full"},
		"the offload is far behind":             {"", []string{"0 of 4", "16 of 20"}, "critical log-full"},
		"the backlog is unknown":                {offloadFailed, []string{"Full logs to offload - 0 of 4", ""}, "critical log-error"},
		"it failed again":                       {offloadFailed + "01.51.00 CSQJ003I !QMA1 X\n01.52.00 CSQJ115E !QMA1 X\n", oneLogWaiting, "critical log-error"},
		"it failed on two members":              {offloadFailed + "01.51.00 CSQJ115E !QMA2 X\n", oneLogWaiting, "critical log-error, info log-error"},
		"the offload task failed":               {"CSQJ128E !QMA1 X\nCSQJ114I !QMA1 X\nCSQJ151I !QMA1 X\n", oneLogWaiting, "critical log-error, warning log-error, warning log-error"},
		"another structure recovered":           {structureFailed + "01.51.00 CSQE035E !QMA1 Structure APPSTR2\n01.52.00 CSQE131I !QMA1 Structure APPSTR2\n", statusFailed, "critical structure-failed, info structure-error"},
		"connectivity lost":                     {"CSQE142I !QMA1 X\nCSQE143I !QMA1 X\nCSQI034E !QMA1 X\nCSQE007I !QMA1 EEPLLOSSCONN\n", nil, strings.Repeat("warning structure-error, ", 3) + "warning structure-error"},
		"connectivity is back":                  {connectionLost, nil, "info structure-error"},
		"the structure has failed since":        {connectionLost, statusFailed, "warning structure-error"},
		"normal startup":                        {"CSQE007I !QMA1 EEPLDISCFAILCONNECTION event received for structure APPSTR1\n", nil, ""},
	} {
		const header = ">>> SYSLOG QMA2\n"
		g := editedExample(t, zos.FailureData, append([]string{header, header + jobLogDate + test.log}, test.edits...)...)
		if got := summarize(g.Failures()); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// A member's bootstrap data set (BSDS) lists its checkpoints with their log positions
// (RBAs). A checkpoint beyond the latest RBA that DISPLAY LOG shows must block deletion,
// unless the member is running and could have written the checkpoint after DISPLAY LOG
// ran. The test adds a checkpoint just beyond the latest RBA in the example.
func TestCheckpointBeyondLog(t *testing.T) {
	// Checkpoint times in GMT, just before and just after the group was observed (02:00
	// local time is 00:00 GMT).
	const before, after = "23:59:30 MAY 27, 2026", "00:00:30 MAY 28, 2026"
	for name, test := range map[string]struct {
		at    string
		edits []string
		want  string
	}{
		"running member, checkpoint before DISPLAY LOG": {before, nil, "critical recovery-point-invalid"},
		"stopped member": {after, []string{"!QMA1    ACTIVE  ", "!QMA1    INACTIVE"}, "critical recovery-point-invalid"},
		"DISPLAY LOG shows an RBA after the checkpoint": {before, []string{"Latest RBA=0000003000F5C28C", "Latest RBA=0000003000F60000"}, ""},
		"running member, checkpoint after DISPLAY LOG":  {after, nil, ""},
	} {
		const queueHeading = "CHECKPOINT QUEUE\n"
		entry := " TIME OF CHECKPOINT " + test.at + "\n BEGIN CHECKPOINT RBA 0000003000F5DE2E\n END CHECKPOINT RBA 0000003000F5E878\n"
		g := editedExample(t, zos.BSDS|zos.Logs, append([]string{queueHeading, queueHeading + entry}, test.edits...)...)
		if got := summarize(logmap.BlockingFindings(g)); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestCondition(t *testing.T) {
	read := func(report string) (observe.Condition, error) {
		parsed, err := transcript.Parse("group.mqt", bytes.NewReader(groupTranscript(report)), nil)
		if err != nil {
			t.Fatal(err)
		}
		return zos.ReadCondition(t.Context(), parsed.Player(), parsed.Targets()[0], observe.ConditionRequest{})
	}
	if c, err := read(""); err == nil {
		t.Errorf("without a response: got %+v", c)
	}
	c, err := read(regexp.MustCompile(`(!QM(A2|BK) +)ACTIVE`).ReplaceAllString(groupReport, "${1}FAILED"))
	if err != nil || len(finding.Select(c.Findings, c.Checked)) != 2 || len(c.Checked) != 8 {
		t.Errorf("want two failed members, and neither their logs nor Db2 as checked; got %+v, %v", c, err)
	}
	c, err = read(regexp.MustCompile(`(!QMA2 +)ACTIVE `).ReplaceAllString(groupReport, "${1}UNKNOWN"))
	if err != nil || len(c.Checked) != 8 {
		t.Errorf("a member whose status is unknown must not count as checked; got %+v, %v", c, err)
	}
}

func TestOfflinePageSetKeepsOldestRBA(t *testing.T) {
	const header = ">>> SYSLOG QMA2\n"
	log := header + jobLogDate + "CSQI005I !QMA2 cut off\n"
	for _, position := range []string{"0000", "3000", "2000", "0000", "4000"} {
		log += "02.01.00 CSQI005I !QMA2 PAGE SET 01 OFFLINE. RECOVERY RBA = 000000000000" + position + "\n"
	}
	log += "01.00.00 CSQI005I !QMA2 PAGE SET 77 OFFLINE. RECOVERY RBA = 0000002000000000\n"
	g := editedExample(t, zos.Usage|zos.Messages, header, log)
	if got := g.Members[1].Offline; len(got) != 2 || got["1"].Value() != 0x2000 || summarize(g.Findings) != "critical object-damaged" {
		t.Errorf("got %v, findings %v", got, g.Findings)
	}
}

func TestConditionWarnsOfUnrecognisedReply(t *testing.T) {
	example, err := os.ReadFile("../../../examples/qsg1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	for text, reply := range map[string]string{"Full logs": "DISPLAY LOG", "NAME NUM": "DISPLAY GROUP"} {
		parsed, err := transcript.Parse("group.mqt", bytes.NewReader([]byte(strings.ReplaceAll(string(example), text, "X"+text[1:]))), nil)
		if err != nil {
			t.Fatal(err)
		}
		c, err := zos.ReadCondition(t.Context(), parsed.Player(), parsed.Targets()[0], observe.ConditionRequest{})
		if err != nil || len(c.Findings) != 1 || c.Findings[0].Object != reply || c.Findings[0].Severity != finding.Warning {
			t.Errorf("%s: got %v, %v", reply, c.Findings, err)
		}
	}
}
