package mq

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// Every listed query language is known, other names are not, and the agent itself serves
// four of them: Store, Note, Hold and History.
func TestLanguages(t *testing.T) {
	byAgent := 0
	for _, language := range Languages() {
		if !language.Known() {
			t.Errorf("%s is not known", language)
		}
		if language.ServedByAgent() {
			byAgent++
		}
	}
	if byAgent != 4 || Language("REXX").Known() || Language("").Known() || Language("sql").Known() {
		t.Errorf("%d languages are served by the agent, want 4; also, REXX, the empty name and lower-case sql must be unknown", byAgent)
	}
}

// Each error message names the query, and a TimeoutError is recognized as a timeout even
// when it is wrapped.
func TestQueryErrors(t *testing.T) {
	q := Query{MQSC, "QM1", "", "DISPLAY QMSTATUS"}
	for _, test := range []struct {
		err  error
		want string
	}{
		{&NoResponseError{Query: q}, "no response: MQSC QM1: DISPLAY QMSTATUS"},
		{&RefusedError{q, "class never"}, "refused: MQSC QM1: DISPLAY QMSTATUS: class never"},
		{&QueryError{q, []byte("AMQ8146\r\nmore")}, "failed: MQSC QM1: DISPLAY QMSTATUS: AMQ8146"},
		{&QueryError{q, nil}, "failed: MQSC QM1: DISPLAY QMSTATUS: "},
		{&TimeoutError{q, 90 * time.Second}, "timed out after 1m30s: MQSC QM1: DISPLAY QMSTATUS"},
	} {
		if got := test.err.Error(); got != test.want {
			t.Errorf("Error() = %q, want %q", got, test.want)
		}
	}
	var timeout interface{ Timeout() bool }
	if err := fmt.Errorf("asking: %w", &TimeoutError{q, time.Second}); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Error("the wrapped error does not report a timeout")
	}
}
