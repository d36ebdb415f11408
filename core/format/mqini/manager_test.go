package mqini

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// mqsIni is an mqs.ini, the file that lists the queue managers of a host. It has queue
// managers of two installations.
const mqsIni = `#* Module Name: mqs.ini *#
AllQueueManagers:
   DefaultPrefix=/var/mqm

LogDefaults:
   LogPrimaryFiles=3
   LogSecondaryFiles=2
   LogFilePages=4096
   LogType=CIRCULAR
   LogBufferPages=0
   LogDefaultPath=/var/mqm/log

QueueManager:
   Name=ORDERS.PROD
   Prefix=/var/mqm
   Directory=ORDERS!PROD
   InstallationName=Installation1

QueueManager:
   Name=PAY/1
   Prefix=/var/mqm
   Directory=PAY&1.000
   DataPath=/MQHA/my data/PAY&1/
   InstallationName=Installation2

DefaultQueueManager:
   Name=ORDERS.PROD
QueueManager:
   Name=LEGACY
   Prefix=C:\ProgramData\IBM\MQ
   Directory=LEGACY
`

// Managers returns the name, installation and data directory of each queue manager.
// checkProblems is in log_test.go.
func TestManagers(t *testing.T) {
	f := Parse([]byte(mqsIni))
	var got [][]string
	for _, m := range Managers(f) {
		dir, _ := m.DataDir()
		got = append(got, []string{m.Name, m.InstallationName, dir})
		checkProblems(t, m.Problems, "")
	}
	want := [][]string{
		{"ORDERS.PROD", "Installation1", "/var/mqm/qmgrs/ORDERS!PROD"},
		{"PAY/1", "Installation2", "/MQHA/my data/PAY&1"},
		{"LEGACY", "", `C:\ProgramData\IBM\MQ\qmgrs\LEGACY`},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if Log(f).Type.Known() {
		t.Error("Log used the LogDefaults stanza")
	}
}

func TestFindManager(t *testing.T) {
	f := Parse([]byte("QueueManager:\n Name=A\n Prefix=/x\n Directory=A\nQueueManager:\n Name=B\nQueueManager:\n Name=B\n"))
	if m, err := FindManager(f, "A"); err != nil || m.Line != 1 {
		t.Errorf("FindManager(A) = %+v, %v; want the stanza on line 1", m, err)
	}
	if _, err := FindManager(f, "a"); !errors.Is(err, ErrNoManager) {
		t.Errorf("FindManager(a): got %v, want ErrNoManager because names are case-sensitive", err)
	}
	if _, err := FindManager(f, "B"); !errors.Is(err, ErrDuplicateManager) {
		t.Errorf("FindManager(B): got %v, want ErrDuplicateManager", err)
	}
}

func TestDataDir(t *testing.T) {
	tests := map[string]struct{ text, dir, problems string }{
		"DataPath takes precedence":    {"QueueManager:\n   Name=QM.NAME\n   Prefix=/var/mqm\n   Directory=QM!NAME\n   DataPath=/MQHA/qmgrs/QM!NAME\n", "/MQHA/qmgrs/QM!NAME", ""},
		"addmqinf command":             {"addmqinf -s QueueManager -v Name=QM.NAME -v Directory=QM!NAME -v Prefix=/var/mqm\n", "/var/mqm/qmgrs/QM!NAME", ""},
		"Prefix without Directory":     {"QueueManager:\n Name=A\n Prefix=/var/mqm\n", "", ""},
		"conflicting paths":            {"QueueManager:\n Name=A\n Prefix=/x\n Directory=A\n DataPath=/a\n DataPath=/b\n", "", "line 6: duplicate DataPath in stanza QueueManager, first on line 5; line 6: DataPath=/b differs from line 5"},
		"Prefix is the root directory": {"QueueManager:\n Name=A\n Prefix=/\n Directory=A\n", "/qmgrs/A", ""},
		"stanza without a Name":        {"QueueManager:\n DataPath=/a\n", "/a", "line 1: QueueManager stanza has no Name"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := Managers(Parse([]byte(test.text)))[0]
			if dir, ok := m.DataDir(); dir != test.dir || ok != (test.dir != "") {
				t.Errorf("DataDir() = %q, %v; want %q", dir, ok, test.dir)
			}
			checkProblems(t, m.Problems, test.problems)
		})
	}
}

// In the directory name of a queue manager, a period becomes ! and a slash becomes &.
func TestMangledName(t *testing.T) {
	for name, want := range map[string]string{"QM.ROH": "QM!ROH", "A/B.C": "A&B!C", "QM1": "QM1"} {
		if got := MangledName(name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}
