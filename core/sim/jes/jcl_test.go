package jes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The syntax in these tests is that of "z/OS MVS JCL Reference" and "DFSMS Access Method
// Services Commands".

const sampleJCL = `//SAMPLE   JOB (A1,'B C'),'O''NEIL',CLASS=B,   a comment                00000100
//*            a comment line
//             MSGLEVEL=(1,1),NOTIFY=&SYSUID
/*JOBPARM SYSAFF=*
//JOBLIB   DD DISP=SHR,DSN=MQ.SCSQAUTH
// SET Q=QM01
//MAP      PROC N=1
//P        EXEC PGM=CSQJU004,COND=((4,LT),EVEN)
//SYSUT1   DD DISP=SHR,DSN=MQ.&Q..BSDS0&N
//         PEND
//A        EXEC MAP,N=2
//         EXEC PGM=IDCAMS,PARM='X Y'
//SYSIN    DD *
 LISTCAT
//SYSPRINT DD SYSOUT=*
`

func TestParse(t *testing.T) {
	jobs, err := Parse(sampleJCL, "OPER")
	if err != nil {
		t.Fatal(err)
	}
	if p := jobs[0].Params; p["CLASS"] != "B" || p["NOTIFY"] != "OPER" {
		t.Errorf("JOB parameters = %v", p)
	}
	want := []Step{
		{Name: "A.P", Program: "CSQJU004", cond: "((4,LT),EVEN)", DDs: []DD{{Name: "SYSUT1", Params: map[string]string{"DISP": "SHR", "DSN": "MQ.QM01.BSDS02"}}}},
		{Program: "IDCAMS", Parm: "X Y", DDs: []DD{{"SYSIN", map[string]string{}, []string{" LISTCAT"}}, {Name: "SYSPRINT", Params: map[string]string{"SYSOUT": "*"}}}},
	}
	if diff := cmp.Diff(want, jobs[0].Steps, cmp.AllowUnexported(Step{})); diff != "" {
		t.Error(diff)
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"//S EXEC PGM=X,\n//                 PARM=A": "continuation",
		"//S EXEC PGM=X,":                                       "comma",
		"//S EXEC PGM=X,COND=(0,NE,S0)":                         "COND",
		"//S EXEC PGM=&X":                                       "symbol",
		"//S EXEC PGM=X,PARM='A":                                "invalid parameters",
		"//S EXEC PGM=X,PARM=" + strings.Repeat("A", 60):        "columns",
		"// IF RC=0 THEN":                                       "not a supported",
		"// SET A=AAAA" + strings.Repeat("\n// SET A=&A&A", 40): "255 characters",
	} {
		if _, err := Parse("//J JOB\n"+text, "OPER"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestBypassed(t *testing.T) {
	for _, c := range []struct {
		cond          string
		code          int
		abended, want bool
	}{
		{"", 8, false, false}, {"", 0, true, true}, {"(0,NE)", 0, false, false}, {"(0,NE)", 4, false, true},
		{"(4,LT)", 4, false, false}, {"(4,LT)", 8, false, true}, {"EVEN", 0, true, false}, {"((4,LT),EVEN)", 8, true, true},
		{"ONLY", 0, false, true}, {"ONLY", 0, true, false},
	} {
		if got := (Step{cond: c.cond}).Bypassed([]int{c.code}, c.abended); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestIDCAMSCommands(t *testing.T) {
	for _, c := range []struct {
		input, ran string
		code       int
	}{
		{" A -\n  B /* comment */\n C+\n  D", "A B;CD", 0},
		{"XA" + strings.Repeat(" ", 70) + "00000100", "A", 0},
		{" FAIL\n A", "FAIL;A", 8},
		{" FAIL\n IF LASTCC = 8 THEN SET MAXCC = 0", "FAIL", 0},
		{" FAIL\n A\n IF LASTCC>0 THEN B -\n ELSE C\n IF MAXCC GE 8 THEN -\n D", "FAIL;A;C;D", 8},
		{" SET MAXCC=16\n A", "", 16},
		{" SET LASTCC=4", "", 4},
		{" IF MAXCC=4 THEN DO\n A\n END", "", 16}, // unsupported, so A must not run
	} {
		var ran []string
		_, code, err := IDCAMS(strings.Split(c.input, "\n"), time.Time{}, func(command string) ([]string, int, error) {
			ran = append(ran, command)
			return nil, map[string]int{"FAIL": 8}[command], nil
		})
		if got := strings.Join(ran, ";"); got != c.ran || code != c.code || err != nil {
			t.Errorf("%q ran %q with code %d, %v; want %q and %d", c.input, got, code, err, c.ran, c.code)
		}
	}
}

func TestReadOnlyJobs(t *testing.T) {
	const decoy = "\n//SYSTSIN DD *\n LISTCAT\n//SYSIN DD *\n LISTCAT"
	for step, want := range map[string]bool{
		"CSQJU004\n//SYSUT1 DD DSN=A":                 true,
		"IDCAMS" + decoy:                              true,
		"IDCAMS\n//SYSIN DD *\n REPRO IDS(A) ODS(B)":  false,
		"IDCAMS\n//SYSIN DD *\n DEFINE CLUSTER":       false,
		"CSQJU003\n//SYSUT1 DD DSN=A" + decoy:         false,
		"CSQ5PQSG,PARM='REMOVE QSG,QSG1,D,D'" + decoy: false,
	} {
		jobs, err := Parse("//J JOB\n//S EXEC PGM="+step, "OPER")
		if err != nil {
			t.Fatal(err)
		}
		if commands, got := jobs[0].Commands(); got != want {
			t.Errorf("%q: read-only is %v, want %v", commands, got, want)
		}
	}
}

// FuzzParse checks that no input causes a panic, and that Commands, which the server
// logs, lists every command that IDCAMS runs.
func FuzzParse(f *testing.F) {
	f.Add(sampleJCL)
	f.Add("")
	f.Add("//J JOB\n//S EXEC PGM=IDCAMS\n//SYSIN DD *\n LISTCAT -\n ALL\n IF MAXCC=0 THEN DEL+\n ETE A ELSE SET MAXCC=0\n DELETE B -")
	f.Fuzz(func(t *testing.T, text string) {
		jobs, err := Parse(text, "OPER")
		if err != nil {
			return
		}
		for _, j := range jobs {
			listed, _ := j.Commands()
			for _, s := range j.Steps {
				if input, ok := s.DD("SYSIN"); ok && s.Program == "IDCAMS" {
					if _, _, err := IDCAMS(input.Records, time.Time{}, func(command string) ([]string, int, error) {
						if !slices.Contains(listed, command) {
							return nil, 0, fmt.Errorf("%q is not in %q", command, listed)
						}
						return nil, 0, nil
					}); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
	})
}
