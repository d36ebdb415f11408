package multi

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// errorLogFiles answers FILE queries.
type errorLogFiles map[string]string

func (f errorLogFiles) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	text, ok := f[q.Text]
	if !ok {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return mq.Response{Body: []byte(text)}, nil
}

func TestRollbacksAfter(t *testing.T) {
	record := func(text string) string {
		return "01/05/2026 02:00:07 AM - Process(2.1) User(mqm) Program(amqzmuc0)\n" +
			"                    Host(mq1) Installation(Installation1)\n" +
			"                    VRMF(9.4.0.0) QMgr(QM1)\n\n" + text + "\n\nEXPLANATION:\nNone.\nACTION:\nNone.\n" +
			"----- amqhose0.c : 100 --------------------------------------------------------\n"
	}
	rollback := record("AMQ7469I: Transactions rolled back to release log space.")
	other := record("AMQ7464I: The log for queue manager 'QM1' is no longer full.")
	before := other + rollback + other
	for name, test := range map[string]struct {
		newest, previous string
		want             string // "error", or a part of the messages
	}{
		"only an earlier rollback":   {newest: before + other},
		"a new one":                  {newest: before + rollback, want: "AMQ7469"},
		"in a new file":              {newest: rollback, previous: before, want: "AMQ7469"},
		"at the end of the old file": {newest: other, previous: before + rollback, want: "AMQ7469"},
		"a new file without one":     {newest: other, previous: before},
		"the log was emptied":        {newest: other, want: "error"},
	} {
		files := errorLogFiles{"/errors/AMQERR01.LOG": test.newest, "/errors/AMQERR02.LOG": test.previous}
		from := observe.ErrorLogPosition{Directory: "/errors", Offset: int64(len(before))}
		messages, err := RollbacksAfter(t.Context(), files, mq.Target{Name: "QM1"}, from)
		got := strings.Join(messages, " ")
		if err != nil {
			got = "error"
		}
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, %v; want %q", name, messages, err, test.want)
		}
	}
}
