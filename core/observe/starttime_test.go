package observe

import (
	"context"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// statusQuerier responds only to DISPLAY QMSTATUS and the QMID query.
type statusQuerier struct {
	body string
	at   time.Time
}

func (s statusQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	if q.Text != "DISPLAY QMSTATUS ALL" {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	if s.body == "" {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte("AMQ8146")}
	}
	return mq.Response{Body: []byte(s.body), At: s.at}, nil
}

// The start time is converted from the system's local time. An empty want means that
// ReadStartTime must report the time as unknown.
func TestReadStartTime(t *testing.T) {
	const running = "QMNAME(QM1) STATUS(RUNNING) STARTDA(2026-05-27) STARTTI(10.15.30)"
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	tests := []struct{ name, body, zone, want string }{
		{"running", running, "Europe/Berlin", "2026-05-27T10:15:30+02:00"},
		{"another zone", running, "America/New_York", "2026-05-27T10:15:30-04:00"},
		{"ambiguous hour", "QMNAME(QM1) STATUS(RUNNING) STARTDA(2026-10-25) STARTTI(02.30.00)", "Europe/Berlin", "2026-10-25T02:30:00+02:00"},
		{"another queue manager listed too", running + "\n\nQMNAME(QM2) STATUS(RUNNING) STARTDA(2026-05-28) STARTTI(10.15.30)", "Europe/Berlin", "2026-05-27T10:15:30+02:00"},
		{"unknown zone gives the current UTC offset, minus an hour", running, "", "2026-05-27T09:15:30Z"},
		{"no such zone", running, "Europe/Nowhere", ""},
		{"starting", "QMNAME(QM1) STATUS(STARTING) STARTDA(2026-05-27) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"ending", "QMNAME(QM1) STATUS(QUIESCING) STARTDA(2026-05-27) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"no state", "QMNAME(QM1) STARTDA(2026-05-27) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"no day", "QMNAME(QM1) STATUS(RUNNING) STARTDA( ) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"no time of day", "QMNAME(QM1) STATUS(RUNNING) STARTDA(2026-05-27)", "Europe/Berlin", ""},
		{"invalid date", "QMNAME(QM1) STATUS(RUNNING) STARTDA(2026-02-30) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"listed twice", running + "\n\n" + running, "Europe/Berlin", ""},
		{"in the future", "QMNAME(QM1) STATUS(RUNNING) STARTDA(2027-05-27) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"wrong queue manager", "QMNAME(QM2) STATUS(RUNNING) STARTDA(2026-05-27) STARTTI(10.15.30)", "Europe/Berlin", ""},
		{"not available", "", "Europe/Berlin", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, ok := ReadStartTime(t.Context(), statusQuerier{test.body, now}, mq.Target{Name: "QM1", Platform: mq.IBMi, Zone: test.zone})
			if text := got.Format(time.RFC3339); ok != (test.want != "") || ok && text != test.want {
				t.Errorf("%s, %v; want %q", text, ok, test.want)
			}
		})
	}
}

// The creation time is the end of the queue manager's identifier, the QMID. An empty want
// means that the time is unknown.
func TestCreationTime(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	const qmid = "QMNAME(QM1) QMID(QM_1_2026-05-27_10.15.30)"
	tests := []struct{ name, body, zone, want string }{
		{"valid", qmid, "Europe/Berlin", "2026-05-27T10:15:30+02:00"},
		{"unknown zone gives the current UTC offset, minus an hour", qmid, "", "2026-05-27T09:15:30Z"},
		{"log start is not the creation time", "QMNAME(QM1) LOGSTRDA(2026-05-27) LOGSTRTI(10:15:30)", "Europe/Berlin", ""},
		{"listed twice", qmid + "\n\n" + qmid, "Europe/Berlin", ""},
		{"wrong queue manager", "QMNAME(QM2) QMID(QM2_2026-05-27_10.15.30)", "Europe/Berlin", ""},
		{"in the future", "QMNAME(QM1) QMID(QM1_2027-05-27_10.15.30)", "Europe/Berlin", ""},
		{"not available", "", "Europe/Berlin", ""},
	}
	for _, test := range tests {
		got, ok := EarliestInstant(CreationTime(ParseQMID([]byte(test.body), "QM1")), mq.Target{Zone: test.zone}, now)
		if text := got.Format(time.RFC3339); ok != (test.want != "") || ok && text != test.want {
			t.Errorf("%s: %s, %v; want %q", test.name, text, ok, test.want)
		}
	}
}
