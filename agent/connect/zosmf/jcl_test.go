package zosmf

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

func TestLogMapJob(t *testing.T) {
	s := testSettings
	s.JobCard = "(12,'A B'),'MQ, OPS',CLASS=B,NOTIFY=&SYSUID"
	j, err := s.buildJob("MQHKABCD", mq.Job, "QMA2", "CSQJU004")
	const want = `//MQHKABCD JOB (12,'A B'),
//             'MQ, OPS',
//             CLASS=B,
//             NOTIFY=&SYSUID,
//             SYSTEM=SYSB
//RUN1     EXEC PGM=CSQJU004
//STEPLIB  DD DISP=SHR,DSN=MQ940.SCSQANLE
//         DD DISP=SHR,DSN=MQ940.SCSQAUTH
//SYSPRINT DD SYSOUT=*
//SYSUT1   DD DISP=SHR,DSN=OLD.BSDS
`
	if err != nil || j.jcl != want {
		t.Errorf("got %v\n%s", err, j.jcl)
	}
}

func TestLongestNamesFit(t *testing.T) {
	const name = "'AAAAAAAA.BBBBBBBB.CCCCCCCC.DDDDDDDD.EEEEEEEE'"
	for _, text := range []string{"DELETE " + name + " NONVSAM NOPURGE", "LISTCAT ENTRIES(" + name + ") ALL", "LISTCAT ENTRIES(" + name + " -\n  " + name + ") ALL"} {
		if _, err := testSettings.buildJob("MQHKABCD", mq.IDCAMS, "QMA1", text); err != nil {
			t.Error(err)
		}
	}
}

func TestInvalidSettingIsNamed(t *testing.T) {
	for _, test := range []struct {
		change func(*Settings)
		want   string
	}{
		{func(s *Settings) { s.JobCard = "" }, `"job_card"`},
		{func(s *Settings) { s.JobCard = "CLASS=A,TYPRUN=HOLD" }, `"job_card"`},
		{func(s *Settings) { s.JobCard = "(" + strings.Repeat("1", 60) + ")" }, `"job_card"`},
		{func(s *Settings) { s.Libraries = "MQ,DISP=OLD" }, `"hlq"`},
		{func(s *Settings) { s.BSDS = []string{"MQ.BSDS01"} }, `"bsds"`},
		{func(s *Settings) { s.BSDS = []string{"MQ.*.BSDS01", "MQ.*.BSDS02"} }, `"bsds"`},
		{func(s *Settings) { s.MemberSystems = []string{"QMA1=SYS A"} }, `"member_systems"`},
		{func(s *Settings) { s.MemberSystems = []string{"QMA9=SYSA"} }, "QMA9 is not a member"},
	} {
		s := testSettings
		test.change(&s)
		wantError(t, s.validate(testTarget), test.want)
	}
}

// jobShape matches a job of one step that allocates data sets only with DISP=SHR. It
// captures the in-stream data.
var jobShape = regexp.MustCompile(`^//MQHKABCD JOB (?:.*,\n// {13})*.*[^,\n]\n//RUN1     EXEC PGM=(?:` +
	`(?:IDCAMS|IKJEFT1A)\n//SYS\w+ DD SYSOUT=\*\n//SYS\w+ +DD \*\n((?: [^\n/;&+]*\n)+)/\*\n|` +
	`CSQJU004\n(?://(?:STEPLIB )? +DD DISP=SHR,DSN=[\w@#$.-]+\n){2}//SYSPRINT DD SYSOUT=\*\n//SYSUT1   DD DISP=SHR,DSN=[\w@#$.-]+\n)$`)

func FuzzBuildJob(f *testing.F) {
	for _, text := range []string{
		listcat.Text, deleteCommand.Text, migrateCommand.Text, "CSQJU004", "LISTCAT ENTRIES('A' -\n  'B') ALL",
		"LISTCAT ALL\nDELETE A", "LISTCAT ALL;DELETE A", "LISTCAT -\n/*\n//X EXEC PGM=Y", "DELETE 'A.*' NOPURGE", "HMIGRATE 'A' WAIT\n",
	} {
		f.Add(text, "QMA1", DefaultJobCard, "MQ940", "MQ.*.BSDS01", "QMA1=SYSA")
	}
	for _, bad := range []string{"\n//X EXEC PGM=Y", ",DISP=(OLD,DELETE)", " X", "'", "\x85", ",USER=X"} {
		f.Add("CSQJU004", "QMA1"+bad, DefaultJobCard, "MQ940", "MQ.*", "QMA1=SYSA")
		f.Add("CSQJU004", "QMA1", DefaultJobCard+bad, "MQ940", "MQ.*", "QMA1=SYSA")
		f.Add("CSQJU004", "QMA1", DefaultJobCard, "MQ940"+bad, "MQ.*", "QMA1=SYSA")
		f.Add("CSQJU004", "QMA1", DefaultJobCard, "MQ940", "MQ.*"+bad, "QMA1=SYSA")
		f.Add("CSQJU004", "QMA1", DefaultJobCard, "MQ940", "MQ.*", "QMA1=SYSA"+bad)
	}
	validLines, quoted := regexp.MustCompile(`^(?:[ -~]{1,71}\n)+$`), regexp.MustCompile(`'[^'\n]*'`)
	f.Fuzz(func(t *testing.T, text, member, card, libraries, bsds, system string) {
		s := Settings{JobCard: card, Libraries: libraries, BSDS: []string{bsds}, MemberSystems: []string{system}}
		for _, language := range []mq.Language{mq.IDCAMS, mq.TSO, mq.Job} {
			j, err := s.buildJob("MQHKABCD", language, member, text)
			if err != nil {
				continue
			}
			match := jobShape.FindStringSubmatch(j.jcl)
			if match == nil || !validLines.MatchString(j.jcl) {
				t.Fatalf("unexpected job:\n%s", j.jcl)
			}
			statement, _, _ := strings.Cut(strings.ReplaceAll(j.jcl[len("//MQHKABCD JOB "):], "\n//             ", ""), "\n")
			if !strings.HasPrefix(statement, card) || strings.ContainsAny(quoted.ReplaceAllString(statement, ""), " '") || strings.Contains(quoted.ReplaceAllString(statement, ""), "USER=") {
				t.Fatalf("unexpected JOB statement %q", statement)
			}
			if strings.Count(match[1], "\n")-strings.Count(match[1], " -\n") > 1 {
				t.Fatalf("more than one command:\n%s", match[1])
			}
			if class, _, _ := classify.Classify(language, text); class == classify.Display && j.modifies {
				t.Fatalf("a query modifies:\n%s", j.jcl)
			}
		}
	})
}
