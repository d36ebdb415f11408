package multi

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
)

// byLanguage answers all queries of a language alike. An empty response is a failure.
type byLanguage map[mq.Language]string

func (b byLanguage) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	body, ok := b[q.Language]
	if !ok || strings.HasPrefix(q.Text, "dspmqinf") {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	if body == "" {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte("input/output error")}
	}
	return mq.Response{Body: []byte(body)}, nil
}

func TestReadLogSpaceFailsOnlyIfTheDiskShouldBeVisible(t *testing.T) {
	const running = "AMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)   STATUS(RUNNING)\n"
	const down = "AMQ8146E: IBM MQ queue manager not available.\n"
	for name, test := range map[string]struct {
		system      byLanguage
		unsupported bool
	}{
		"mqweb without LOGFSUSE": {byLanguage{mq.MQSC: running}, true},
		"mqweb fails":            {byLanguage{mq.MQSC: ""}, false},
		"disk fails":             {byLanguage{mq.MQSC: running, mq.Space: ""}, false},
		"running elsewhere":      {byLanguage{mq.MQSC: down, mq.Space: "", mq.CTL: "QMNAME(QM1)   STATUS(Running elsewhere)\n"}, true},
		"qm.ini is unreadable":   {byLanguage{mq.MQSC: down, mq.Space: "", mq.File: "", mq.CTL: "QMNAME(QM1)   STATUS(Status not available)\n"}, false},
		"passive node":           {byLanguage{mq.MQSC: down, mq.Space: "", mq.CTL: "QMNAME(QM1)   STATUS(Status not available)\n"}, true},
	} {
		_, err := ReadLogSpace(t.Context(), test.system, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, HACluster: true})
		if err == nil || errors.Is(err, errors.ErrUnsupported) != test.unsupported {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}

// traceMount is a host with MQ before 9.3.2, whose status has no free space.
type traceMount struct {
	isHung       bool
	measurements int
}

func (m *traceMount) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.Space {
		return byLanguage{mq.MQSC: "AMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)   STATUS(RUNNING)\n"}.Query(ctx, q)
	}
	m.measurements++
	if m.isHung && strings.Contains(q.Text, "trace") {
		return mq.Response{}, &mq.TimeoutError{Query: q}
	}
	directories := strings.Count(q.Text, mq.SpaceSeparator) + 1
	return mq.Response{Body: []byte(strings.Repeat("1000 400 sda | /var/mqm\n", directories))}, nil
}

func TestHungTraceMountDoesNotHideTheLog(t *testing.T) {
	for isHung, want := range map[bool]int{false: 1, true: 2} {
		host := &traceMount{isHung: isHung}
		disks := ReadDisks(t.Context(), host, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
		if disks.Of(disk.Log).Free != 400 || disks.Of(disk.Trace).HasFailed() != isHung || host.measurements != want {
			t.Errorf("hung %t: got %+v from %d measurements", isHung, disks, host.measurements)
		}
	}
}

func TestAlarmForLogDiskThatRefusesWrites(t *testing.T) {
	var disks disk.List
	for i, step := range []struct {
		status, detail string
		isAlarm        bool
	}{
		{"QUIESCING", "read-only", false},
		{"RUNNING", "read-only", true},
		{"RUNNING", "", true},
		{"QUIESCING", "read-only", true},
		{"QUIESCING", "read-write", false},
		{"RUNNING", "inodes 0 0", false},
		{"RUNNING", "inodes 1000000 1001", false},
		{"RUNNING", "inodes 1000000 1000", true},
		{"RUNNING", "", true},
		{"RUNNING", "inodes 1000000 2000", true},
		{"RUNNING", "inodes 1000000 2001", false},
	} {
		host := byLanguage{
			mq.MQSC:  "AMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)   STATUS(" + step.status + ")\n",
			mq.Space: strings.Repeat("1000 400 sda | /var/mqm\n"+step.detail+"\n", 4),
		}
		disks = ReadDisks(t.Context(), host, mq.Target{Name: "QM1", Platform: mq.Multiplatforms}).After(disks)
		if f, isAlarm := disks.Merge()[0].Judge("QM1", 0); isAlarm != step.isAlarm {
			t.Errorf("step %d: got %+v", i, f)
		}
	}
}
