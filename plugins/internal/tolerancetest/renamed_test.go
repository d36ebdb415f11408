package tolerancetest

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
)

// zosLabel matches what mqhk may have guessed wrongly: the ID of a report, the name of an attribute,
// parameter or column, or a word of a heading.
var zosLabel = regexp.MustCompile(`\bCSQ[EIJ5]\d{3}I|CSQM201I|\b[A-Z]{3,}[(=]|\b[A-Z]?[a-z]{3,}\b|` +
	`\b(ARCRETN|ARCPFX1|MAXARCH|NAME|STATUS|PREFIX|CONNECTION|LRSN|QMGRNAME|BKUP\w+)\b`)

// Each label in each reply is renamed in turn. Either the plan stays the same, with the alarms
// for the faults, or it gains one warning and no other alarm.
func TestRenamedLabelIsUnderstoodOrReported(t *testing.T) {
	testrun.Integration(t)
	for _, test := range []struct {
		plugin  sdk.Plugin
		queries string
		faults  []string // pairs of old and new text
	}{
		{archive.Plugin{}, `GROUP|CFST|DISPLAY LOG|ARCHIVE|USAGE|CSQJU004|STRBACKUP`, []string{"offload - 0", "offload - 6"}},
		{cfbackup.Plugin{}, `GROUP|CFSTRUCT\(\*|CFSTATUS|DISPLAY LOG|DATASET|CSQJU004|STRBACKUP`, []string{"SIZEUSED(43)", "SIZEUSED(99)"}},
		{smdsexpand.Plugin{}, `DISPLAY.*(SMDS|CFSTRUCT)`, []string{"DSEXPAND(YES)", "DSEXPAND(NO)", "AVAIL(NORMAL)", "AVAIL(ERROR)"}},
		{smdsexpand.Plugin{}, `CFSTATUS.*SMDS|SMDSCONN`, []string{"EXPANDST(NORMAL)", "EXPANDST(FAILED)", "ACCESS(ENABLED)", "ACCESS(DISABLED)"}},
	} {
		t.Run(test.plugin.Describe().Name, func(t *testing.T) {
			t.Parallel()
			responses := plugintest.Open(t, root+"examples/qsg1.mqt")
			faults := strings.NewReplacer(test.faults...)
			queries := regexp.MustCompile(test.queries)
			labels := map[[2]string]bool{} // query and label
			want := plan(t, test.plugin, responses, nil, func(q mq.Query, body string) string {
				if queries.MatchString(q.Text) {
					for _, label := range zosLabel.FindAllString(body, -1) {
						labels[[2]string{q.Text, label}] = true
					}
				}
				return faults.Replace(body)
			})
			if !want.rewritten {
				t.Fatal("the transcript has no fault")
			}
			for key := range labels {
				query, label := key[0], key[1]
				renamed := "X" + label[1:]
				if strings.HasPrefix(label, "CSQ") {
					renamed = label[:4] + "999I"
				}
				rename := replace(`\b`+regexp.QuoteMeta(label), renamed)
				got := plan(t, test.plugin, responses, nil, func(q mq.Query, body string) string {
					if q.Text == query {
						return rename(faults.Replace(body))
					}
					return faults.Replace(body)
				})
				added := without(got.alarms(), want.alarms())
				isSame := slices.Equal(slices.Concat(got.removals, got.commands, got.alarms()), slices.Concat(want.removals, want.commands, want.alarms()))
				isReported := len(added) == 1 && (added[0] == "warning not-checked" || added[0] == "warning response-invalid")
				if !isSame && !isReported || len(without(got.removals, want.removals)) > 0 {
					t.Errorf("%s without %s: gains %q, loses %q", query, label, added, without(want.alarms(), got.alarms()))
				}
			}
		})
	}
}

func (o outcome) alarms() []string {
	return slices.DeleteFunc(slices.Clone(o.findings), func(f string) bool { return strings.HasPrefix(f, "info") })
}
