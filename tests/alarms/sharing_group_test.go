package alarms

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func (s *site) wantMatches(text string, count int, pattern string) {
	s.Helper()
	if got := len(regexp.MustCompile("(?m)"+pattern).FindAllString(text, -1)); got != count {
		s.Errorf("want %d matches of %q, got %d in:\n%s", count, pattern, got, text)
	}
}

// The watch finds it first, and the next run finds it again.
func TestFullDataSetIsSentOnce(t *testing.T) {
	testrun.Integration(t)
	s := platforms[mq.ZOS].newHealthySite(t)
	s.do("sim fault QSG1 fill-volumes APP1; sim fault QM01 spike SHARED 30 100; sim advance --agent 10m")
	s.notify()
	s.wantAlarm("critical data-set-full APP1/QM01")
	s.runOnce()
	events := slices.DeleteFunc(s.told, func(e notify.Event) bool { return e.Object != "APP1/QM01" })
	if len(events) != 1 {
		t.Errorf("want one event about the data set, got %v", events)
	}
	s.wantMatches(s.do("? status"), 1, `^(CRITICAL|WARNING) .*APP1/QM01`)
	s.wantMatches(s.get("/"), 1, `%<span class="note">SMDS APP1/QM01`)
	s.wantMatches(s.get("/"), 1, `oldest structure backup: \d+m`)
	s.wantMatches(s.get("/targets/QSG1"), 2, `<dt>(Oldest structure backup<dd>\d+m|Fullest SMDS<dd>\d+%)`)
}

func TestRoutineBackupsShareOneRow(t *testing.T) {
	testrun.Integration(t)
	s := platforms[mq.ZOS].newHealthySite(t)
	s.awaitScheduledRun()
	s.awaitScheduledRun()
	s.do("sim fault QM02 stop-db2") // the backups succeed, with a warning
	s.awaitScheduledRun()

	const folded = `3 routine runs only took structure backups, since 20`
	s.wantMatches(s.do("history"), 1, folded)
	s.wantMatches(s.do("history"), 1, `structures? backed up`)
	s.wantMatches(s.do("history --all"), 4, `structures? backed up`)
	s.wantMatches(s.do("history --format json"), 4, `"BACKUP CFSTRUCT"`)

	s.wantMatches(s.get("/runs"), 1, folded)
	s.wantMatches(s.get("/runs"), 1, `3 routine runs only checked structures and data sets`)
	runs := strings.Count(s.get("/api/v1/runs"), `"outcome"`)
	s.wantMatches(s.get("/runs?all=1"), runs, `<tr><th scope="row">`)
	s.wantMatches(s.get("/runs"), runs-4, `<tr><th scope="row">`)
}
