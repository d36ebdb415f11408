package sdk_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

// These responses are ones that the simulator does not give. tests/connections/contract has
// the usual ones, on each connection.
func TestDisplay(t *testing.T) {
	const (
		command = "DISPLAY QLOCAL(*) CURDEPTH"
		queue   = "AMQ8409: Display Queue details.\n   QUEUE(A)   TYPE(QLOCAL)\n"
		zosEnd  = "CSQ9022I +QM01 CSQMDRTS ' DISPLAY QLOCAL' NORMAL COMPLETION\n"
		private = "CSQM401I +QM01 QUEUE(A                       ) TYPE(QLOCAL  ) QSGDISP(QMGR    )\n"
		shared  = "CSQM401I +QM01 QUEUE(S                       ) TYPE(QLOCAL  ) QSGDISP(SHARED  )\n"
	)
	single := mq.Target{Name: "QM01"}
	group := mq.Target{Name: "QSG1", Group: true, Members: []string{"QM01", "QM02"}}
	from := func(name, body string) string { return ">>> MQSC " + name + ": " + command + "\n" + body }
	members := func(rows ...string) string {
		return ">>> MQSC QSG1: DISPLAY GROUP\nCSQ5102I +QM01 CSQ5DISP Queue managers in group QSG1\n" +
			"--------------------------------------------\nName Num Prefix   Status   Ver DB2  Connection\n--------------------------------------------\n" +
			strings.Join(rows, "\n") + "\nEnd of group report\n" + zosEnd
	}
	const first, second = "QM01   1 +QM01    ACTIVE   940 DB2P ACTIVE", "QM02   2 +QM02    ACTIVE   940 DB2P ACTIVE"

	for name, c := range map[string]struct {
		target      mq.Target
		transcript  string
		want        string // the objects, or a part of the error
		isRejection bool
	}{
		"old release":              {single, from("QM01", queue), "[QM01/A]", false},
		"no match":                 {single, from("QM01", "AMQ8147E: IBM MQ object * not found.\n"), "[]", false},
		"no severity":              {single, from("QM01", "AMQ8135: Not authorized.\n"), "AMQ8135", true},
		"syntax error":             {single, from("QM01", "AMQ8405I: Syntax error detected at or near end of command segment below:-\n"), "AMQ8405I", true},
		"damaged among the others": {single, from("QM01", queue+"AMQ8149: WebSphere MQ object damaged.\n"), "AMQ8149", true},
		"empty":                    {single, from("QM01", ""), "has no objects", false},
		"cut value":                {single, from("QM01", queue+"   CURDEPTH(1"), "malformed", false},
		"echo on the console":      {single, from("QM01", "+QM01 "+command+"\n"+private+zosEnd), "[QM01/A]", false},
		"cut on z/OS":              {single, from("QM01", private), "incomplete", false},
		"shared once":              {group, members(first, second) + from("QM01", shared+zosEnd) + from("QM02", private+shared+zosEnd), "[QSG1/S QM02/A]", false},
		"failed member":            {group, members(first, "QM02   2 +QM02    FAILED   940") + from("QM01", private+zosEnd), "[QM01/A]", false},
		"silent member":            {group, members(first, second) + from("QM01", private+zosEnd), "no response: MQSC QM02", false},
		"unlisted member":          {group, members(first, "QM03   3 +QM03    ACTIVE   940 DB2P ACTIVE"), `QM03 is a running member of QSG1; add it to "members"`, false},
		"members unknown":          {group, from("QM01", private+zosEnd) + from("QM02", private+zosEnd), "[QM01/A QM02/A]", false},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "responses.mqt")
			if err := os.WriteFile(path, []byte(">>> QSG QSG1 zos\n"+c.transcript), 0o600); err != nil {
				t.Fatal(err)
			}
			objects, err := sdk.Display(t.Context(), plugintest.Open(t, path).Player(), c.target, command)
			var names []string
			for _, object := range objects {
				names = append(names, object.QueueManager+"/"+object.Name)
			}
			got := "[" + strings.Join(names, " ") + "]"
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, c.want) || errors.As(err, new(*mq.QueryError)) != c.isRejection {
				t.Errorf("got %s (%T), want %s", got, err, c.want)
			}
		})
	}
}

func TestDisplaySendsOnlyPlainDisplays(t *testing.T) {
	for _, command := range []string{"CLEAR QLOCAL(A)", "DIS QL(A) CMDSCOPE(*)", "DISPLAY QLOCAL(A"} {
		if _, err := sdk.Display(t.Context(), nil, mq.Target{Name: "QM1"}, command); err == nil {
			t.Errorf("%s: no error", command)
		}
	}
}
