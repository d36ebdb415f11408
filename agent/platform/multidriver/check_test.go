package multidriver

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/shell"
)

// healthyHost is a transcript (recorded queries and responses) of a host with a manually
// managed linear log, queried by a member of group mqm. Every check passes except the one
// for the owner of restored extents, which requires running as user mqm.
const healthyHost = `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QMGR PAY.1 multiplatforms
>>> CTL PAY.1: id
uid=1001(mqhk) gid=1001(mqhk) groups=1001(mqhk),999(mqm)
>>> FILE PAY.1: /var/mqm/mqs.ini
QueueManager:
   Name=PAY.1
   Prefix=/var/mqm
   Directory=PAY!1
>>> FILE PAY.1: /var/mqm/qmgrs/PAY!1/qm.ini
Log:
   LogType=LINEAR
   LogManagement=Manual
   LogPath=/var/mqm/log/PAY!1/
>>> MQSC PAY.1: DISPLAY QMSTATUS ALL
AMQ8705I: Display Queue Manager Status Details.
   QMNAME(PAY.1)                           STATUS(RUNNING)
   CURRLOG(S0000130.LOG)                   LOGTYPE(LINEAR)
   RECLOG(S0000130.LOG)                    MEDIALOG(S0000129.LOG)
   LOGPATH(/var/mqm/log/PAY!1/active/)
>>> MQSC PAY.1: DISPLAY QMGR QMID
QMNAME(PAY.1) QMID(PAY.1_2024-01-01_12.00.00)
>>> CTL PAY.1: dspmq -m PAY.1 -o status -x
QMNAME(PAY.1)  STATUS(Running)
>>> LOGDIR PAY.1: /var/mqm/log/PAY!1/active
S0000129.LOG 16785408 2026-05-28T01:00:00Z mqm:mqm -rw-rw----
S0000130.LOG 16785408 2026-05-28T02:00:00Z mqm:mqm -rw-rw----
>>> LOGDIR PAY.1: /var/mqm/log/PAY!1
active 4096 2026-05-28T02:00:00Z mqm:mqm drwxrws---
amqhlctl.lfh 8192 2026-05-28T02:00:00Z mqm:mqm -rw-rw----
>>> LOGDIR PAY.1: /var/mqm/log
PAY!1 4096 2026-05-28T02:00:00Z mqm:mqm drwxrwxrwx
>>> FILE PAY.1: /var/mqm/qmgrs/PAY!1/errors/AMQERR01.LOG
>>> SPACE PAY.1: /var/mqm/log/PAY!1/active
size 1000
free 500
>>> MQSC PAY.1: DISPLAY CONN(*) ALL
AMQ8276I: Display Connection details.
>>> MQSC PAY.1: DISPLAY QSTATUS(*) TYPE(QUEUE) ALL
AMQ8450I: Display queue status details.
>>> MQSC PAY.1: DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE
AMQ8409I: Display Queue details.
`

// runChecks runs the preflight checks, which test whether mqhk has the permissions it
// needs, against an edited copy of healthyHost. needs selects the checks; its zero value
// selects all. changes holds pairs of old and new text.
func runChecks(t *testing.T, needs platform.Needs, changes ...string) []platform.CheckResult {
	t.Helper()
	text := healthyHost
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(text, changes[i]) {
			t.Fatalf("the transcript does not contain %q", changes[i])
		}
		text = strings.ReplaceAll(text, changes[i], changes[i+1])
	}
	parsed, err := transcript.Parse("host", strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	results, err := platform.Check(t.Context(), Driver{}, parsed.Targets()[0], parsed.Player(), needs)
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range results {
		if result.Verdict == platform.No && result.Detail == "" || result.Verdict == platform.Yes && len(result.Grant) > 0 {
			t.Errorf("a failure without detail, or a success with grants: %+v", result)
		}
	}
	return results
}

// failures summarizes each result that did not pass as the first two words of its
// description and its verdict, for example "delete in: no".
func failures(results []platform.CheckResult) []string {
	var list []string
	for _, result := range notPassed(results) {
		fields := strings.Fields(result.Description)
		list = append(list, strings.Join(fields[:min(2, len(fields))], " ")+": "+string(result.Verdict))
	}
	return list
}

func TestCheck(t *testing.T) {
	const member, dirMode, joinMqm = ",999(mqm)", "drwxrws---", "usermod -aG mqm mqhk"
	const status = ">>> MQSC PAY.1: DISPLAY QMSTATUS ALL\n"
	const authorities = ">>> CTL PAY.1: dspmqaut -m PAY.1 -t qmgr -p mqhk\n"
	for _, test := range []struct {
		name             string
		use              platform.Use
		changes          []string // pairs of old and new text in healthyHost
		failures, grants string
	}{
		{"healthy", platform.ForPlan, nil, "", ""},
		{"no media recovery point", platform.ForPlan, []string{"MEDIALOG(S0000129.LOG)", "MEDIALOG( )"}, "log and: no", ""},
		{"no control file", platform.ForPlan, []string{"amqhlctl.lfh", "other"}, "log and: no", ""},
		{"not authorized", platform.ForPlan, []string{member, "", status, ">>> ERROR" + status[3:] + "AMQ8135E: Keine Berechtigung.\n"}, "queue manager: no, log and: no", joinMqm},
		{"member of mqm", platform.ForDelete, nil, "", ""},
		{"not in mqm", platform.ForDelete, []string{member, ""}, "delete in: no", joinMqm},
		{"unprintable user", platform.ForDelete, []string{member, "", "(mqhk)", "(a\u202eb)"}, "delete in: no", ""},
		{"unknown user", platform.ForDelete, []string{"CTL PAY.1: id", "ERROR CTL PAY.1: id"}, "delete in: unknown, write /var/mqm/log/PAY!1/mqhk.json: unknown", ""},
		{"root", platform.ForRestore, []string{member, "", "uid=1001(mqhk)", "uid=0(root)"}, "", ""},
		{"read-only directory", platform.ForDelete, []string{dirMode, "drwxr-s---"}, "delete in: no", ""},
		{"owner lacks permission", platform.ForDelete, []string{"mqm:mqm " + dirMode, "mqhk:mqm dr-xrws---"}, "delete in: no", ""},
		{"access control list", platform.ForDelete, []string{dirMode, "drwxr-s---+"}, "delete in: unknown", ""},
		{"link", platform.ForDelete, []string{dirMode, "lrwxrwxrwx"}, "delete in: unknown", ""},
		{"sticky directory", platform.ForDelete, []string{dirMode, "drwxrws--T"}, "delete in: no", ""},
		{"automatic management", platform.ForDelete, []string{member, "", "=Manual", "=Automatic"}, "", ""},
		{"without chg", platform.ForSave, []string{member, "", "=Manual", "=Archive", status, authorities + "inq\n" + status}, "SET LOG: no, read the: no", joinMqm},
		{"with chg", platform.ForSave, []string{member, "", "=Manual", "=Archive", status, authorities + "chg\n" + status}, "read the: no", joinMqm},
		{"images outside mqm", platform.ForImages, []string{member, ""}, "rcdmqimg: no", joinMqm},
		{"images as root", platform.ForImages, []string{member, "", "uid=1001(mqhk)", "uid=0(root)"}, "rcdmqimg: no", ""},
		{"restore as another user", platform.ForRestore, nil, "restored extents': no", ""},
		{"restore as the owner", platform.ForRestore, []string{"uid=1001(mqhk)", "uid=999(mqm)"}, "", ""},
	} {
		results := runChecks(t, platform.Needs{Uses: []platform.Use{test.use}}, test.changes...)
		if strings.Join(failures(results), ", ") != test.failures || strings.Join(grants(results), ", ") != test.grants {
			t.Errorf("%s: got %+v, want failures %q and grants %q", test.name, notPassed(results), test.failures, test.grants)
		}
	}
}

// Whatever the host responds, the checks never suggest a grant command that is empty or
// has unprintable characters.
func FuzzCheckHost(f *testing.F) {
	for _, seed := range []string{"uid=0(root)", "active 1 x a:b drwx", `"a b" 1 2 3 4`, "\"", "QueueManager:\n Name=PAY.1\n DataPath=/\n", "QMNAME(PAY.1) LOGPATH(/)"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		results, err := platform.Check(t.Context(), Driver{}, mq.Target{Name: "PAY.1", Platform: mq.Multiplatforms}, fakeSystem{"": body}, platform.Needs{})
		if err != nil {
			t.Fatal(err)
		}
		for _, result := range results {
			for _, grant := range result.Grant {
				if !shell.Printable(grant) || grant == "" {
					t.Errorf("empty or unprintable grant %q", grant)
				}
			}
		}
	})
}

// grants returns the commands that the results suggest for granting missing permissions,
// sorted and without duplicates.
func grants(results []platform.CheckResult) []string {
	set := map[string]bool{}
	for _, result := range results {
		for _, text := range result.Grant {
			set[text] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func notPassed(results []platform.CheckResult) []platform.CheckResult {
	return slices.DeleteFunc(slices.Clone(results), func(result platform.CheckResult) bool { return result.Verdict == platform.Yes })
}

// fakeSystem maps a query prefix to its response.
type fakeSystem map[string]string

func (s fakeSystem) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	for prefix, body := range s {
		if strings.HasPrefix(q.Text, prefix) {
			return mq.Response{Body: []byte(body)}, nil
		}
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}
