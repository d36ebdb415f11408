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
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
)

const oddLine = "7#\"x, ODD(\x01\n"

var garblings = map[string]func(string) string{
	"replaced": func(string) string { return oddLine },
	"cut":      func(body string) string { return body[:len(body)/2] },
	"odd line": func(body string) string {
		middle := strings.LastIndexByte(body[:len(body)/2], '\n') + 1
		return body[:middle] + oddLine + body[middle:]
	},
}

// Each response is garbled in turn. Only a source that an action or alert needs may take it away.
func TestUnreadableSourceDisablesOnlyWhatDependsOnIt(t *testing.T) {
	testrun.Integration(t)
	removals := func(o outcome) []string { return o.removals }
	commands := func(o outcome) []string { return o.commands }
	alert := func(code string) func(outcome) []string {
		return func(o outcome) []string {
			return slices.DeleteFunc(slices.Clone(o.findings), func(f string) bool { return !strings.HasSuffix(f, code) })
		}
	}
	images := map[string]any{"record_images": true}
	for _, test := range []struct {
		name, path string
		plugin     sdk.Plugin
		settings   map[string]any
		result     func(outcome) []string
		needs      string // matches the queries
	}{
		{"receivers", "examples/orders.mqt", journal.Plugin{}, nil, removals, `JOURNAL_INFO|JOURNAL_RECEIVER_INFO|AMQJRNINF|QMQMMSG|QMSTATUS`},
		{"images on IBM i", "plugins/journal/testdata/images.mqt", journal.Plugin{}, images, commands, `JOURNAL_INFO|JOURNAL_RECEIVER_INFO|AMQJRNINF|QMQMMSG|QM?STATUS|SPACE`},
		{"extents", "examples/qm1.mqt", archive.Plugin{}, nil, removals, `QMSTATUS|qm\.ini|LOGDIR`},
		{"images", "plugins/archive/testdata/images.mqt", archive.Plugin{}, images, commands, `QM?STATUS|qm\.ini|LOGDIR`},
		{"archive logs", "examples/qsg1.mqt", archive.Plugin{}, nil, removals, `GROUP|CFSTRUCT\(\*|SUMMARY|BACKUP|DATASET|USAGE CMDSCOPE|CSQJU004|LISTCAT`},
		{"structure backups", "examples/qsg1.mqt", cfbackup.Plugin{}, nil, commands, `GROUP|CFSTRUCT\(\*|TYPE\(BACKUP|DISPLAY LOG`},
		{"SMDS alert", "examples/qsg1.mqt", smdsexpand.Plugin{}, nil, alert("data-set-filling"), `USAGE TYPE\(SMDS`},
	} {
		t.Run(test.name, func(t *testing.T) {
			responses, needs := plugintest.Open(t, root+test.path), regexp.MustCompile(test.needs)
			want := plan(t, test.plugin, responses, test.settings, nil)
			if len(test.result(want)) == 0 {
				t.Fatalf("nothing to lose: %q", want.findings)
			}
			for _, source := range want.sources {
				for how, garble := range garblings {
					got := plan(t, test.plugin, responses, test.settings, func(q mq.Query, body string) string {
						if q != source {
							return body
						}
						return garble(body)
					})
					more, isLost := without(got.removals, want.removals), len(test.result(got)) < len(test.result(want))
					switch added := without(got.findings, want.findings); {
					case len(more) > 0:
						t.Errorf("%s, %s: also plans %q", source, how, more)
					case isLost && !needs.MatchString(source.String()):
						t.Errorf("%s, %s: disabled by %q", source, how, slices.Compact(added))
					case isLost && len(added) == 0:
						t.Errorf("%s, %s: disabled without a finding", source, how)
					}
				}
			}
		})
	}
}

// If part of a response cannot be parsed, the other parts must still keep log and raise findings.
func TestUnreadablePartHidesNoFault(t *testing.T) {
	responses := plugintest.Open(t, root+"examples/qsg1.mqt")
	olderBackup := []string{"QMBK,0000001C03551EAC,0000001C035A8504", "QMA1,0000002F90001000,0000002F90002000"}
	for name, test := range map[string]struct {
		edits   []string
		finding string
	}{
		"older backup in a cut table":       {append(olderBackup, "5333,2026-05-28-01.58.00", ""), "critical response-invalid"},
		"older backup with a local time":    {append(olderBackup, ",2026-05-28-01.5", ",28.05.2026 01:5"), ""},
		"unreadable expiration dates":       {[]string{"EXPIRATION-", "EXPIRES----"}, "warning not-checked"},
		"lost log beside an unread log map": {[]string{"E2BE5A33AE40", "E2BD0033AE40", "DSN=MQP.QMA1.LOGCOPY1", "ODD DSN=MQP.QMA1.LOGCOPY1"}, "critical segment-missing"},
	} {
		got := plan(t, archive.Plugin{}, responses, nil, func(_ mq.Query, body string) string { return strings.NewReplacer(test.edits...).Replace(body) })
		if len(got.removals) > 0 || test.finding != "" && !slices.Contains(got.findings, test.finding) {
			t.Errorf("%s: removes %q, and finds %q", name, got.removals, got.findings)
		}
	}
}
