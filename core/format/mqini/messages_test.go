package mqini

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A message service is a destination for a queue manager's diagnostic messages. qmIni
// (log_test.go) configures two: the error log, which excludes and suppresses some
// messages, and a JSON log for the severities E, S and T only. A service "hides" a
// message if its settings can keep that message from being written.
func TestMessageServices(t *testing.T) {
	services := MessageServices(Parse([]byte(qmIni)))
	if len(services) != 2 {
		t.Fatalf("got services %+v, want 2", services)
	}
	errorLog, jsonLog := services[0], services[1]
	if diff := cmp.Diff([]string{"7234"}, errorLog.Exclude); diff != "" || errorLog.FileSize.Value != 262144 || errorLog.SuppressInterval.Value != 30 {
		t.Errorf("error log service: %+v", errorLog)
	}
	// reason is part of the explanation why the service hides the message; empty if it
	// does not.
	for _, test := range []struct {
		service    MessageService
		id, reason string
	}{
		{errorLog, "AMQ7467I", ""},
		{errorLog, "AMQ7234", "ExcludeMessage lists 7234"},
		{errorLog, "AMQ9002I", "SuppressMessage lists 9002"},
		{jsonLog, "AMQ7467I", "DiagnosticMessages: Severities=E,S,T excludes it"},
		{jsonLog, "AMQ7468", "excludes it"},
		{jsonLog, "AMQ6709E", ""},
		{jsonLog, "S0000001.LOG", "is not a message ID"},
	} {
		why, hides := test.service.Hides(test.id)
		if hides != (test.reason != "") || !strings.Contains(why, test.reason) {
			t.Errorf("%s hides %s: %v, %s; want %s", test.service.Stanza, test.id, hides, why, test.reason)
		}
	}
	files, ok := jsonLog.Files("/var/mqm/qmgrs/ORDERS!PROD/", "/var/mqm")
	if diff := cmp.Diff([]string{"/var/mqm/qmgrs/ORDERS!PROD/errors/json/AMQERR01.json", "/var/mqm/qmgrs/ORDERS!PROD/errors/json/AMQERR02.json", "/var/mqm/qmgrs/ORDERS!PROD/errors/json/AMQERR03.json"}, files); diff != "" || !ok {
		t.Error(diff, ok)
	}
}

// Each case checks the last message service of a qm.ini: whether it hides the
// informational message AMQ7467I, and which file it writes to.
func TestMessageServiceVariants(t *testing.T) {
	tests := map[string]struct {
		text       string
		hideReason string // part of the reason why AMQ7467I is hidden
		file       string // the first file; "" for none, "?" for unknown
	}{
		"no stanza":                       {"Log:\n", "", "/qm/errors/AMQERR01.LOG"},
		"message is excluded":             {"QMErrorLog:\n  ExcludeMessage = 7467 , AMQ7468I\n", "ExcludeMessage lists 7467", "/qm/errors/AMQERR01.LOG"},
		"message is suppressed":           {"QMErrorLog:\n  SuppressMessage=amq7467\n", "SuppressMessage lists 7467", "/qm/errors/AMQERR01.LOG"},
		"ExcludeMessage appears twice":    {"QMErrorLog:\n  ExcludeMessage=7234\n  ExcludeMessage=7467\n", "ExcludeMessage lists 7467", "/qm/errors/AMQERR01.LOG"},
		"invalid list":                    {"QMErrorLog:\n  ExcludeMessage=746*\n", "is invalid", "/qm/errors/AMQERR01.LOG"},
		"JSON with a file prefix":         {"DiagnosticMessages:\n Name=A\n Service=FILE\n Format=JSON\n Severities=all\n FilePrefix=QMLOG\n", "", "/qm/errors/QMLOG01.json"},
		"warnings and above":              {"DiagnosticMessages:\n Name=A\n Service=File\n Severities=W+\n", "excludes it", "/qm/errors/AMQERR01.LOG"},
		"information and above":           {"DiagnosticMessages:\n Name=A\n Service=File\n Severities=I+\n", "", "/qm/errors/AMQERR01.LOG"},
		"severities as words":             {"DiagnosticMessages:\n Name=A\n Service=File\n Severities=Info, Warning\n", "", "/qm/errors/AMQERR01.LOG"},
		"unknown severity":                {"DiagnosticMessages:\n Name=A\n Service=File\n Severities=loud\n", "excludes it", "/qm/errors/AMQERR01.LOG"},
		"syslog":                          {"DiagnosticMessages:\n Name=A\n Service=Syslog\n Ident=qm\n", "", ""},
		"MQ data path":                    {"DiagnosticMessages:\n Name=A\n Service=File\n FilePath=+MQ_DATA_PATH+/x\n", "", "/mq/x/AMQERR01.LOG"},
		"unknown placeholder in the path": {"DiagnosticMessages:\n Name=A\n Service=File\n FilePath=+MQ_NEW+/x\n", "", "?"},
		"conflicting paths":               {"DiagnosticMessages:\n Name=A\n Service=File\n FilePath=/x\n FilePath=/y\n", "", "?"},
		"no Service attribute":            {"DiagnosticMessages:\n Name=A\n", "", "?"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			services := MessageServices(Parse([]byte(test.text)))
			last := services[len(services)-1]
			why, hides := last.Hides("AMQ7467I")
			if hides != (test.hideReason != "") || !strings.Contains(why, test.hideReason) {
				t.Errorf("Hides() = %v with reason %q; want reason %q", hides, why, test.hideReason)
			}
			files, ok := last.Files("/qm", "/mq/")
			got := "?"
			if ok {
				got = strings.Join(files[:min(1, len(files))], "")
			}
			if got != test.file {
				t.Errorf("writes %s, want %s", got, test.file)
			}
		})
	}
}
