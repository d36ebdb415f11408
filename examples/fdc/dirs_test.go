package main

import (
	"context"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// iniQuerier responds to every query with the same mqs.ini.
type iniQuerier string

func (i iniQuerier) Query(context.Context, mq.Query) (mq.Response, error) {
	return mq.Response{Body: []byte(i)}, nil
}

// reportDirs returns only directories that mqs.ini specifies clearly; it never guesses a
// missing or ambiguous one. The format is described in the IBM topics "QueueManager
// stanza of the mqs.ini file" and "AllQueueManagers stanza".
func TestReportDirs(t *testing.T) {
	const machineStanza, qm1Stanza = "AllQueueManagers:\n   DefaultPrefix=/var/mqm\n", "QueueManager:\n   Name=QM1\n   Prefix=/var/mqm\n   Directory=QM!1\n"
	for _, test := range []struct {
		name string
		text iniQuerier
		want []string // nil means an error
	}{
		{"as crtmqm writes it", machineStanza + qm1Stanza, []string{"/var/mqm/errors", "/var/mqm/qmgrs/QM!1/errors", "/var/mqm/trace"}},
		{"queue manager with its own DataPath", machineStanza + "QueueManager:\n   Name=QM1\n   DataPath=/MQHA/QM1\n", []string{"/MQHA/QM1/errors", "/var/mqm/errors", "/var/mqm/trace"}},
		{"machine directories only", machineStanza + "QueueManager:\n   Name=QM1\n", []string{"/var/mqm/errors", "/var/mqm/trace"}},
		{"queue manager directory only", qm1Stanza, []string{"/var/mqm/qmgrs/QM!1/errors"}},
		{"DefaultPrefix is given twice", machineStanza + machineStanza + qm1Stanza, []string{"/var/mqm/qmgrs/QM!1/errors"}},
		{"relative paths", "AllQueueManagers:\n   DefaultPrefix=mqm\nQueueManager:\n   Name=QM1\n   DataPath=QM1\n", nil},
		{"another queue manager", machineStanza + "QueueManager:\n   Name=qm1\n   DataPath=/MQHA/QM1\n", nil},
		{"duplicate queue manager", machineStanza + qm1Stanza + qm1Stanza, nil},
		{"empty file", "", nil},
	} {
		got, err := reportDirs(t.Context(), test.text, "QM1")
		if !slices.Equal(got, test.want) || (err == nil) != (test.want != nil) {
			t.Errorf("%s: %q, %v, want %q", test.name, got, err, test.want)
		}
	}
}
