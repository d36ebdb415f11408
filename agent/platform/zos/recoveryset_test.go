package zos

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/runbook"
)

// responses is a connection like mqweb: it cannot run a job for which it has no response.
type responses map[string]string

func (r responses) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	if body, ok := r[q.Text]; ok {
		return mq.Response{Body: []byte(body)}, nil
	}
	err := &mq.NoResponseError{Query: q}
	if q.Language == mq.Job {
		err.Needs = mq.NeedsZOSMF
	}
	return mq.Response{}, err
}

type noHistory struct{}

func (noHistory) EndedNotes(context.Context, string) []platform.Note        { return nil }
func (noHistory) Deletions(context.Context, time.Time) map[string]time.Time { return nil }

func readSet(t *testing.T, r responses, method runbook.Method) (platform.RecoverySet, error) {
	return Driver{}.RecoverySet(t.Context(), r, mq.Target{Name: "QMA2", Platform: mq.ZOS}, method, noHistory{})
}

func TestRecoverySetNeedsPrint(t *testing.T) {
	if _, err := readSet(t, nil, runbook.Logs); err == nil || !strings.Contains(err.Error(), `add connection "zosmf"`) {
		t.Errorf("error = %v, want advice to add z/OSMF", err)
	}
	if _, err := readSet(t, responses{"CSQJU004": "ACTIVE LOG COPY 1 DATA SETS"}, runbook.Logs); err == nil || !strings.Contains(err.Error(), "line 1: report is truncated") {
		t.Errorf("error = %v, want the line of the truncation", err)
	}
	if _, err := readSet(t, nil, runbook.Mirror); err != nil {
		t.Errorf("mirroring needs no print, but: %v", err)
	}
}

func TestRecoverySetPageSets(t *testing.T) {
	logMap, err := os.ReadFile("../../../core/runbook/testdata/mqm2.txt")
	if err != nil {
		t.Fatal(err)
	}
	const rows = `CSQI010I +QMA2 Page set usage ...
Page Buffer   Total   Unused  Persistent NonPersist Expansion    Encr-
 set  pool    pages    pages  data pages data pages        count   ypt
_  0     0     2000     1950          50          0 USER       0   NO
_ 12     1   720000   719000        1000          0 USER       3   NO
`
	const completion = "CSQ9022I +QMA2 CSQIDUSE ' DISPLAY USAGE' NORMAL COMPLETION\n"
	for usage, want := range map[string][]runbook.PageSet{
		rows + " End of page set report\n": {{DataSet: "MQM2.PSID00", Pages: 2000}, {DataSet: "MQM2.PSID12", Pages: 720000}},
		rows:                               nil, // further page sets may be missing
	} {
		set, err := readSet(t, responses{"CSQJU004": string(logMap), "DISPLAY USAGE TYPE(PAGESET)": usage + completion}, runbook.Logs)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, set.Members[0].PageSets, cmp.Comparer(func(a, b runbook.PageSet) bool { return a == b })); diff != "" {
			t.Error(diff)
		}
	}
}
