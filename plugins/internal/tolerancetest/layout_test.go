package tolerancetest

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

func replace(pattern, replacement string) func(string) string {
	re := regexp.MustCompile(pattern)
	return func(body string) string { return re.ReplaceAllString(body, replacement) }
}

func convert(pattern string, f func(string) string) func(string) string {
	re := regexp.MustCompile(pattern)
	return func(body string) string { return re.ReplaceAllStringFunc(body, f) }
}

const anyText = "MQSC CTL FILE LOGDIR SPACE SQL DB2 JOB IDCAMS SYSLOG"

// variations change the layout of the responses in some languages, but not their meaning.
// Names and paths keep their case, because it is significant.
var variations = []struct {
	name, languages string
	apply           func(string) string
}{
	{"padding: trailing blanks", anyText, replace(`\n`, "    \n")},
	{"padding: indented", anyText, replace(`(?m)^(.)`, "  $1")},
	{"padding: not indented", "MQSC CTL FILE JOB IDCAMS", replace(`(?m)^ +`, "")},
	{"padding: wider gaps", "MQSC CTL JOB IDCAMS", replace(`(\S)  `, "$1     ")},
	{"padding: single blanks", "MQSC CTL JOB IDCAMS", replace(`(\S)  +`, "$1 ")},
	{"padding: values", "MQSC CTL", replace(`(\w\([\w./]+)\)`, "$1   )")},
	{"padding: cells", "SQL DB2", replace(`(\w),(\w)`, "$1  ,$2")},
	{"padding: equals signs", "FILE JOB SYSLOG", replace(`(\w)=`, "$1 = ")},
	{"zeros: numbers", "MQSC", replace(`\((\d{1,9})\)`, "(00$1)")},
	{"zeros: cells", "SQL", replace(`,(\d{1,9})([,\n])`, ",00$1$2")},
	{"zeros: sizes", "LOGDIR SPACE", replace(` (\d+)(\s)`, " 00$1$2")},
	{"zeros: hours", "MQSC JOB IDCAMS SYSLOG", replace(`([ (])0(\d[:.]\d\d)`, "$1 $2")},
	{"zeros: LRSNs", "MQSC JOB", replace(`\b([B-F][0-9A-F]{11})\b( {4})?`, "0000$1 ")},
	{"case: upper text", "MQSC JOB SYSLOG", convert(`(?m)^[^(\n]+`, strings.ToUpper)},
	{"case: upper status", "CTL", convert(`(STATUS|MODE)\(.*?\)`, strings.ToUpper)},
	{"case: lower keywords", "MQSC", convert(`\((RUNNING|LINEAR|ACTIVE|YES|NO|SMDS|QMGR|NORMAL)\)`, strings.ToLower)},
	{"case: lower hexadecimal", "MQSC JOB DB2 SYSLOG", convert(`\b[0-9A-F]{12,16}\b`, strings.ToLower)},
	{"case: lower columns", "SQL DB2", convert(`^.*`, strings.ToLower)},
	{"case: upper keys", "FILE", convert(`(?m)^ *\w+(=|:$)`, strings.ToUpper)},
	{"wrapping: one attribute on a line", "MQSC CTL", replace(`\) +(\w+\()`, ")\n   $1")},
	{"wrapping: one object on a line", "MQSC CTL", replace(`\)\n *(\w+\()`, ") $1")},
	{"wrapping: messages", "SYSLOG", replace(`(?m)^(N .{90}\S*) `, "$1\nS"+strings.Repeat(" ", 57))},
	{"wrapping: log attributes", "JOB", replace(` (UNIT=|STATUS=)`, "\n      $1")},
	{"line ends: CRLF", anyText, replace(`\n`, "\r\n")},
	{"line ends: none at the end", anyText, replace(`\n+$`, "")},
	{"line ends: blank lines", anyText, replace(`\n`, "\n\n")},
	{"unknown attribute", "MQSC CTL", replace(`(?m)^( *(?:QMNAME|QUEUE|TYPE|CFLEVEL)\(.*?\))`, "$1 FUTURE(7)")},
	{"unknown setting", "FILE", replace(`(?m)^(\w+:)$`, "$1\n   Future=7")},
	{"unknown column", "SQL DB2", replace(`(?m)^([^#\n])`, "FUTURE,$1")},
	{"unknown log attribute", "JOB", replace(`(DSN=\S+)`, "$1 ENCRYPTED=NO")},
	{"unknown catalog field", "IDCAMS", replace(`(HISTORY\n)`, "$1        FUTURE-----------------7\n")},
	{"message: runmqsc", "MQSC", replace(`(?m)^(AMQ8\d+I?:)`, "AMQ5999I: Nothing has happened.\n$1")},
	{"message: reply", "MQSC", replace(`(?m)^(CSQ9022I (\S+))`, "CSQY999I $2 NOTHING HAS HAPPENED\n$1")},
	{"message: utility", "JOB", replace(`(?m)^(.*ARCHIVE LOG COPY)`, " CSQJ999I NOTHING HAS HAPPENED\n$1")},
	{"message: catalog", "IDCAMS", replace(`(?m)^(NONVSAM|CLUSTER)`, "IDC0999I NOTHING HAS HAPPENED\n$1")},
	{"message: console", "SYSLOG", replace(`(?m)^(N .*  )CSQ`, "${1}IEF196I NOTHING HAS HAPPENED\n${1}CSQ")},
}

var replyCount = regexp.MustCompile(`COUNT= *(\d+)`)

// recount adjusts the count in each CSQN205I by the lines that its reply gained or lost.
func recount(before, after string) string {
	lines := func(text string) int {
		return len(slices.DeleteFunc(strings.Split(text, "\n"), func(s string) bool { return strings.TrimSpace(s) == "" }))
	}
	old, replies := strings.Split(before, "CSQN205I"), strings.Split(after, "CSQN205I")
	for i, reply := range replies {
		if match, added := replyCount.FindStringSubmatch(reply), lines(reply)-lines(old[i]); match != nil && added != 0 {
			count, _ := strconv.Atoi(match[1])
			replies[i] = strings.Replace(reply, match[0], fmt.Sprintf("COUNT=%8d", count+added), 1)
		}
	}
	return strings.Join(replies, "CSQN205I")
}

// A case is a transcript of the repository in which one variation has changed the
// responses in one language.
func TestLayoutIsNotMeaning(t *testing.T) {
	testrun.Integration(t)
	total, same, used := map[mq.Platform]int{}, map[mq.Platform]int{}, map[string]bool{}
	eachPlan(t, func(path string, p sdk.Plugin, responses *transcript.Transcript, want outcome) {
		platform := responses.Targets()[0].Platform
		for _, v := range variations {
			for language := range strings.FieldsSeq(v.languages) {
				isVaried := func(q mq.Query) bool { return string(q.Language) == language }
				if !slices.ContainsFunc(want.sources, isVaried) {
					continue
				}
				got := plan(t, p, responses, nil, func(q mq.Query, body string) string {
					if !isVaried(q) {
						return body
					}
					return recount(body, v.apply(body))
				})
				if !got.rewritten {
					continue
				}
				name := fmt.Sprintf("%s in %s; %s on %s", v.name, language, p.Describe().Name, path)
				total[platform]++
				used[v.name] = true
				if more := without(got.removals, want.removals); len(more) > 0 {
					t.Errorf("%s: also plans %q", name, more)
				} else if slices.Equal(got.lines(), want.lines()) {
					same[platform]++
				} else {
					t.Logf("%s: differs; findings gained %q, lost %q", name, without(got.findings, want.findings), without(want.findings, got.findings))
				}
			}
		}
	})
	for _, v := range variations {
		if !used[v.name] {
			t.Errorf("%s changed no transcript", v.name)
		}
	}
	for _, platform := range []mq.Platform{mq.IBMi, mq.Multiplatforms, mq.ZOS} {
		t.Logf("%s: %d of %d cases give the same plan", platform, same[platform], total[platform])
		if 100*same[platform] < 95*max(total[platform], 1) {
			t.Errorf("%s: want at least 95%%", platform)
		}
	}
}

// The variants of layout also apply to the transcripts, which the simulator has not written.
// They may hide a fact, but must never let a plan remove more.
func TestVariantsRemoveNoMore(t *testing.T) {
	testrun.Integration(t)
	changed := 0
	eachPlan(t, func(path string, p sdk.Plugin, responses *transcript.Transcript, want outcome) {
		for _, v := range varianttest.Table[responses.Targets()[0].Platform] {
			if v.Layout == nil {
				continue
			}
			got := plan(t, p, responses, nil, func(q mq.Query, body string) string {
				reply := variant.Reply{Language: q.Language, Request: q.Text, Body: body}
				v.Layout(&reply)
				return reply.Body
			})
			if got.rewritten {
				changed++
			}
			if more := without(got.removals, want.removals); len(more) > 0 {
				t.Errorf("%s; %s on %s: also plans %q", v.Name, p.Describe().Name, path, more)
			}
		}
	})
	if changed == 0 {
		t.Error("no variant has changed a transcript")
	}
}

// eachPlan calls check with each transcript of the repository, each plugin for its platform, and their plan.
func eachPlan(t *testing.T, check func(path string, p sdk.Plugin, responses *transcript.Transcript, want outcome)) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".mqt") {
			return err
		}
		responses := plugintest.Open(t, root+path)
		for _, p := range builtins {
			if slices.Contains(p.Describe().Platforms, responses.Targets()[0].Platform) {
				check(path, p, responses, plan(t, p, responses, nil, nil))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
