package multi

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
   RECLOG(S0000112.LOG)                    MEDIALOG(S0000104.LOG)
   LOGPATH(/var/mqm/log/PAY!1/active/)
>>> CTL PAY.1: dspmq -m PAY.1 -o status -x
QMNAME(PAY.1)  STATUS(Running)
>>> LOGDIR PAY.1: /var/mqm/log/PAY!1/active
S0000129.LOG 16785408 2026-05-28T01:00:00Z mqm:mqm -rw-rw----
S0000130.LOG 16785408 2026-05-28T02:00:00Z mqm:mqm -rw-rw----
>>> LOGDIR PAY.1: /var/mqm/log/PAY!1
active 4096 2026-05-28T02:00:00Z mqm:mqm drwxrws---
amqhlctl.lfh 8192 2026-05-28T02:00:00Z mqm:mqm -rw-rw----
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

// failures summarizes each result that did not pass as the first three words of its
// description and its verdict, for example "read the extents: no".
func failures(results []platform.CheckResult) []string {
	var list []string
	for _, result := range notPassed(results) {
		fields := strings.Fields(result.Description)
		list = append(list, strings.Join(fields[:min(3, len(fields))], " ")+": "+string(result.Verdict))
	}
	return list
}

// allExceptRestore selects the checks that all pass on healthyHost.
var allExceptRestore = platform.Needs{Uses: []platform.Use{platform.ForPlan, platform.ForDelete, platform.ForSave, platform.ForImages}}

// Texts for editing healthyHost, and the grant commands that the checks suggest.
const (
	archiveMode    = "LogManagement=Archive"
	notMemberOfMqm = "groups=1001(mqhk)"
	joinMqm        = "usermod -aG mqm mqhk"
	grantConnect   = "setmqaut -m PAY.1 -t qmgr -g mqhk +connect +inq +dsp"
	grantDisplay   = "setmqaut -m PAY.1 -n '**' -t queue -g mqhk +dsp"
	grantChange    = "setmqaut -m PAY.1 -t qmgr -g mqhk +chg"
	memberOfMqm    = "groups=1001(mqhk),999(mqm)"
	dspmqautBlock  = ">>> CTL PAY.1: dspmqaut -m PAY.1 -t qmgr -p mqhk\nEntity mqhk has the following authorizations for object PAY.1:\n"
)

// Each case edits healthyHost, and lists the preflight checks that then do not pass and
// the commands (grants) that they suggest as a remedy.
func TestCheck(t *testing.T) {
	activeDirLine, extentOwnerAndMode := "active 4096 2026-05-28T02:00:00Z mqm:mqm drwxrws---", "mqm:mqm -rw-rw----"
	// header returns the line that starts a query in a transcript. ERROR in that line
	// makes the query fail.
	header := func(text string) string { return ">>> " + text }
	for _, test := range []struct {
		name  string
		needs platform.Needs
		// pairs of old and new text in healthyHost
		changes      []string
		wantFailures []string // in the format of the failures function
		grants       []string
	}{
		{"healthy", allExceptRestore, nil, nil, nil},
		{"restore as a user other than mqm", platform.Needs{}, nil, []string{"restored extents' owner: no"}, nil},
		{"restore as user mqm", platform.Needs{}, []string{"uid=1001(mqhk)", "uid=999(mqm)"}, nil, nil},
		{"user not in group mqm", allExceptRestore, []string{memberOfMqm, notMemberOfMqm},
			[]string{"delete in /var/mqm/log/PAY!1/active: no", "read the extents: no", "rcdmqimg: no"}, []string{joinMqm}},
		{"world-writable directory", platform.Needs{Uses: []platform.Use{platform.ForPlan, platform.ForDelete, platform.ForSave}},
			[]string{memberOfMqm, notMemberOfMqm, "drwxrws---", "drwxrwsrwx", extentOwnerAndMode, "mqm:mqm -rw-rw-r--"}, nil, nil},
		{"directory not writable", allExceptRestore, []string{activeDirLine, strings.Replace(activeDirLine, "drwxrws", "drwxr-s", 1)},
			[]string{"delete in /var/mqm/log/PAY!1/active: no"}, []string{"chmod g+w '/var/mqm/log/PAY!1/active'"}},
		{"directory not writable and user not in mqm", platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{memberOfMqm, notMemberOfMqm, activeDirLine, strings.Replace(activeDirLine, "drwxrws", "drwxr-s", 1)},
			[]string{"delete in /var/mqm/log/PAY!1/active: no"}, []string{"chmod g+w '/var/mqm/log/PAY!1/active'", joinMqm}},
		{"owner lacks permission", platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{activeDirLine, "active 4096 2026-05-28T02:00:00Z mqhk:mqm dr-xrws---"},
			[]string{"delete in /var/mqm/log/PAY!1/active: no"}, []string{"chmod u+w '/var/mqm/log/PAY!1/active'"}},
		{"directory has an access control list", platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{activeDirLine, "active 4096 2026-05-28T02:00:00Z mqm:mqm drwxr-s---+"},
			[]string{"delete in /var/mqm/log/PAY!1/active: unknown"}, nil},
		{"sticky directory", platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{activeDirLine, strings.Replace(activeDirLine, "drwxrws---", "drwxrws--T", 1)},
			[]string{"delete in /var/mqm/log/PAY!1/active: no"}, []string{"chmod -t '/var/mqm/log/PAY!1/active'"}},
		{"sticky directory, as its owner", platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{"uid=1001(mqhk)", "uid=999(mqm)", activeDirLine, strings.Replace(activeDirLine, "drwxrws---", "drwxrws--T", 1)}, nil, nil},
		{"user is root", platform.Needs{Uses: []platform.Use{platform.ForDelete, platform.ForSave, platform.ForRestore}}, []string{"uid=1001(mqhk) gid=1001(mqhk) " + memberOfMqm, "uid=0(root) gid=0(root)"}, nil, nil},
		{"id fails", allExceptRestore, []string{header("CTL PAY.1: id"), header("ERROR CTL PAY.1: id")},
			[]string{"user: unknown", "delete in /var/mqm/log/PAY!1/active: unknown", "read the extents: unknown", "rcdmqimg: unknown"}, nil},
		{"owners not listed", platform.Needs{Uses: []platform.Use{platform.ForDelete, platform.ForSave, platform.ForRestore}}, []string{" 2026-05-28T02:00:00Z mqm:mqm drwxrws---", "", " 2026-05-28T01:00:00Z mqm:mqm -rw-rw----", "", " 2026-05-28T02:00:00Z mqm:mqm -rw-rw----", " - - -"},
			[]string{"delete in /var/mqm/log/PAY!1/active: unknown", "read the extents: unknown", "write into /var/mqm/log/PAY!1/active: unknown", "restored extents' owner: unknown"}, nil},
		{"qm.ini unreadable", allExceptRestore, []string{header("FILE PAY.1: /var/mqm/qmgrs/PAY!1/qm.ini\n"), header("ERROR FILE PAY.1: /var/mqm/qmgrs/PAY!1/qm.ini\nopen /x/qm.ini: permission denied\n")},
			[]string{"qm.ini /var/mqm/qmgrs/PAY!1/qm.ini: no", "log type: unknown"}, []string{joinMqm}},
		{"qm.ini and the status differ in log type", platform.Needs{Uses: []platform.Use{platform.ForPlan}}, []string{"LogType=LINEAR", "LogType=CIRCULAR"}, []string{"log type: no"}, nil},
		{"no media recovery point", platform.Needs{Uses: []platform.Use{platform.ForPlan}}, []string{"MEDIALOG(S0000104.LOG)", "MEDIALOG( )"}, []string{"recovery points: no"}, nil},
		{"no control file", platform.Needs{Uses: []platform.Use{platform.ForPlan}}, []string{"amqhlctl.lfh", "other.lfh"}, []string{"log control file: no"}, nil},
		{"archive log management", platform.Needs{Uses: []platform.Use{platform.ForPlan, platform.ForDelete, platform.ForSave}}, []string{"LogManagement=Manual", archiveMode}, nil, nil},
		{"archive log management without +chg authority", platform.Needs{Uses: []platform.Use{platform.ForSave}}, []string{"LogManagement=Manual", archiveMode, memberOfMqm, notMemberOfMqm, extentOwnerAndMode, "mqm:mqm -rw-rw-r--",
			">>> CTL PAY.1: dspmq ", dspmqautBlock + "\tinq\n\tconnect\n\tdsp\n>>> CTL PAY.1: dspmq "}, []string{"SET LOG authority: no"}, []string{grantChange}},
		{"archive log management with +chg authority", platform.Needs{Uses: []platform.Use{platform.ForSave}}, []string{"LogManagement=Manual", archiveMode, memberOfMqm, notMemberOfMqm, extentOwnerAndMode, "mqm:mqm -rw-rw-r--",
			">>> CTL PAY.1: dspmq ", dspmqautBlock + "\tinq\n\tchg\n>>> CTL PAY.1: dspmq "}, nil, nil},
		{"archive log management, dspmqaut does not respond", platform.Needs{Uses: []platform.Use{platform.ForSave}}, []string{"LogManagement=Manual", archiveMode, memberOfMqm, notMemberOfMqm, extentOwnerAndMode, "mqm:mqm -rw-rw-r--"},
			[]string{"SET LOG authority: unknown"}, nil},
		{"dspmqinf instead of mqs.ini", platform.Needs{Uses: []platform.Use{platform.ForPlan}}, []string{header("FILE PAY.1: /var/mqm/mqs.ini"), ">>> CTL PAY.1: dspmqinf PAY.1"}, nil, nil},
		{"no stanza in mqs.ini", platform.Needs{Uses: []platform.Use{platform.ForPlan}}, []string{"Name=PAY.1", "Name=OTHER"}, []string{"data directory from: unknown"}, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			results := runChecks(t, test.needs, test.changes...)
			if got := failures(results); !slices.Equal(got, test.wantFailures) {
				t.Errorf("failures %q, want %q\n%+v", got, test.wantFailures, notPassed(results))
			}
			if got := grants(results); !slices.Equal(got, test.grants) {
				t.Errorf("grants %q, want %q", got, test.grants)
			}
		})
	}
}

// mqhk needs no delete permission if the queue manager manages its extents.
func TestCheckSelfManagedLog(t *testing.T) {
	for name, test := range map[string]struct {
		changes []string
		want    string
	}{
		"automatic":  {[]string{"LogManagement=Manual", "LogManagement=Automatic"}, "LogManagement=Automatic"},
		"archive":    {[]string{"LogManagement=Manual", archiveMode}, archiveMode},
		"replicated": {[]string{"LINEAR", "REPLICATED"}, "replicated"},
		"circular":   {[]string{"LINEAR", "CIRCULAR", "S0000112.LOG", " ", "S0000104.LOG", " "}, "circular"},
	} {
		t.Run(name, func(t *testing.T) {
			results := runChecks(t, platform.Needs{Uses: []platform.Use{platform.ForPlan, platform.ForDelete}}, append(test.changes, memberOfMqm, notMemberOfMqm)...)
			last := results[len(results)-1]
			if last.Verdict != platform.Yes || !strings.Contains(last.Description, "need not delete") || !strings.Contains(last.Description, test.want) || len(notPassed(results)) > 0 {
				t.Errorf("last result: %+v\nfailures: %+v\nwant no failures, and a last result that says mqhk need not delete", last, notPassed(results))
			}
		})
	}
}

// When runmqsc cannot display the queue manager's status, the verdicts and the suggested
// grant commands depend on the reason.
func TestCheckStatusFailures(t *testing.T) {
	const header = ">>> MQSC PAY.1: DISPLAY QMSTATUS ALL\n"
	statusBlock := healthyHost[strings.Index(healthyHost, header):strings.Index(healthyHost, ">>> CTL PAY.1: dspmq -m")]
	plan := platform.Needs{Uses: []platform.Use{platform.ForPlan}}
	for name, test := range map[string]struct {
		// runmqsc's error output, and the status that dspmq shows
		output, dspmq string
		wantFailures  []string
		grants        []string
	}{
		"not authorised": {"AMQ8135E: Not authorized.", "Running",
			[]string{"queue manager status: no", "recovery points: unknown"}, []string{grantDisplay, grantConnect}},
		"not authorised, in German": {"5724-H72 (C) Copyright\nAMQ8135E: Keine Berechtigung.", "Running",
			[]string{"queue manager status: no", "recovery points: unknown"}, []string{grantDisplay, grantConnect}},
		"stopped": {"AMQ8146E: IBM MQ queue manager not available.", "Ended normally",
			[]string{"queue manager status: no", "queue manager is: no", "recovery points: unknown"}, nil},
		"no such queue manager": {"AMQ8118E: IBM MQ queue manager does not exist.", "Ended unexpectedly",
			[]string{"queue manager status: no", "queue manager is: no", "recovery points: unknown"}, nil},
		"standby": {"AMQ8146E: not available", "Running as standby",
			[]string{"queue manager status: no", "queue manager is: no", "recovery points: unknown"}, nil},
		"no runmqsc": {`exec: "runmqsc": executable file not found in $PATH`, "Running",
			[]string{"queue manager status: no", "recovery points: unknown"}, nil},
		"unrecognized message": {"AMQ9999E: what?", "Running",
			[]string{"queue manager status: unknown", "recovery points: unknown"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			results := runChecks(t, plan, statusBlock, strings.Replace(header, ">>> ", ">>> ERROR ", 1)+test.output+"\n", "STATUS(Running)", "STATUS("+test.dspmq+")")
			if got := failures(results); !slices.Equal(got, test.wantFailures) {
				t.Errorf("failures %q, want %q\n%+v", got, test.wantFailures, notPassed(results))
			}
			if got := grants(results); !slices.Equal(got, test.grants) {
				t.Errorf("grants %q, want %q", got, test.grants)
			}
		})
	}
}

// If the host answers no query, every check has the verdict "unknown" and suggests no
// grant.
func TestCheckWithoutResponses(t *testing.T) {
	results, err := platform.Check(t.Context(), Driver{}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms}, fakeSystem{}, platform.Needs{})
	if err != nil || len(results) < 20 || len(grants(results)) > 0 {
		t.Errorf("error %v, %d results, grants %q; want at least 20 results and no grants", err, len(results), grants(results))
	}
	for _, result := range results {
		if result.Verdict != platform.Unknown {
			t.Errorf("verdict is not unknown: %+v", result)
		}
	}
}

func TestParseIdentity(t *testing.T) {
	for output, want := range map[string]identity{
		"uid=1001(mqhk) gid=1001(mqhk) groups=1001(mqhk),999(mqm)\n": {isKnown: true, uid: "1001", name: "mqhk", primaryGroup: "mqhk", groups: []string{"1001", "mqhk", "1001", "mqhk", "999", "mqm"}},
		"uid=1001 gid=0(root)": {isKnown: true, uid: "1001", name: "1001", primaryGroup: "root", groups: []string{"0", "root"}},
		"uid=5(a) gid=6(b) groups=7(c), 8(d) context=unconfined_u:unconfined_r:x=9(e)": {isKnown: true, uid: "5", name: "a", primaryGroup: "b", groups: []string{"6", "b", "7", "c", "8", "d"}},
		"id: cannot find name":                {},
		"uid=1001(r\x00\x7ft) gid=1001(mqhk)": {}, // unprintable
		"uid=1001(mqhk) gid=1001(a\u202eb)":   {},
		"uid=1001(mqhk) gid=1001(\xff)":       {},
		"":                                    {},
	} {
		if got := parseIdentity(output); got.isKnown != want.isKnown || got.uid != want.uid || got.name != want.name || got.primaryGroup != want.primaryGroup || !slices.Equal(got.groups, want.groups) {
			t.Errorf("parseIdentity(%q) = %+v, want %+v", output, got, want)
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

// A grant command is not suggested if it would contain a user or group name with
// unprintable characters. The check is still reported as not passed. mqhkID is the output
// of the id command in healthyHost.
func TestCheckOmitsUnprintableGrants(t *testing.T) {
	for name, test := range map[string]struct {
		needs        platform.Needs
		changes      []string
		wantFailures []string
		wantNotice   bool // the detail says that the grant was omitted
	}{
		"user name in the output of id": {platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{mqhkID, "uid=1001(r\x00\x7ft) gid=1001(mqhk)"},
			[]string{"delete in /var/mqm/log/PAY!1/active: unknown"}, false},
		"user from the command line": {platform.Needs{Uses: []platform.Use{platform.ForDelete}, User: "mqhk\nreboot"}, []string{memberOfMqm, notMemberOfMqm},
			[]string{"delete in /var/mqm/log/PAY!1/active: no"}, true},
		"group of the extents": {platform.Needs{Uses: []platform.Use{platform.ForSave}}, []string{"mqm:mqm -rw-rw----", "mqm:m\x01qm -rw-rw----"},
			[]string{"read the extents: no"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			results := runChecks(t, test.needs, test.changes...)
			if got := failures(results); !slices.Equal(got, test.wantFailures) {
				t.Errorf("failures %q, want %q", got, test.wantFailures)
			}
			if got := grants(results); len(got) > 0 {
				t.Errorf("grants %q, want none", got)
			}
			if hasNotice := strings.Contains(notPassed(results)[0].Detail, "is not printed"); hasNotice != test.wantNotice {
				t.Errorf("wrong notice about the omitted grant: %+v", notPassed(results))
			}
		})
	}
}
