package window

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The backup job reports its successes, and then stops for longer than the window. The last good backup
// rolls forward all the while. When the job works again, the alarm ends, and the old log goes.
func TestBackupsStop(t *testing.T) {
	testrun.Integration(t)
	first, last := siteRange(t, testrun.Pick(1, 8))
	for number := first; number <= last; number++ {
		for i, k := range kinds {
			isInSample := k.name == "multi-manual" || k.name == "ibmi" || k.name == "zos-group"
			if !isInSample && last == 1 {
				continue
			}
			t.Run(fmt.Sprint(k.name, "/", number), func(t *testing.T) {
				t.Parallel()
				newSite(t, k, testrun.Rand(number*len(kinds)+i), 6*time.Hour).playStoppedBackups()
			})
		}
	}
}

func (s *site) playStoppedBackups() {
	s.policy.window = s.period
	if !s.isZOS() { // z/OS keeps its whole log without a window
		s.policy.window = oneOf(s.rand, s.period, 0)
	}
	s.changeStrategy()
	s.startWorkload(100, oneOf(s.rand, 0, 0.5))
	s.applyWithBackup()
	s.applyWithBackup()
	good := s.backUpAndReport()
	s.checkBackupAlarm(false)

	const stoppedRuns = 4
	for run := range stoppedRuns {
		s.advance(s.period)
		s.recordImages()
		if run == 1 && !s.isZOS() && oneOf(s.rand, true, false) {
			s.host, s.otherHost = s.otherHost, s.host
			s.forgetStore()
		}
		s.applyWithBackup()
		s.prune()
	}
	s.checkBackupAlarm(s.policy.window > 0)
	s.check(s.rollForward(good))

	var newer backup
	for range 4 { // z/OS deletes one copy in a run, and a prune first marks a copy
		newer = s.backUpAndReport()
		s.checkBackupAlarm(false)
		s.advance(s.period)
		s.recordImages()
		s.applyWithBackup()
		s.prune()
	}
	s.check(s.rollForward(newer))
	if s.isZOS() && s.policy.strategy == "fast-startup" { // it only migrates the old log
		return
	}
	if err := s.canStartFrom(good); err == nil || !strings.Contains(err.Error(), s.missingLog) {
		s.t.Errorf("a start from the replaced backup returns %v, want %s", err, s.missingLog)
	}
}

// canStartFrom restores a backup and all log that mqhk still keeps. It ends the site.
func (s *site) canStartFrom(b backup) error {
	s.must(s.sim("fault", target, "crash"))
	s.must(s.sim("fault", target, "restore", b.dir, "data"))
	if len(s.storedSegments()) > 0 {
		s.must(s.mqhk("archive", "restore", target, "--needed"))
	}
	return s.startMembers()
}

func (s *site) backUpAndReport() backup {
	s.advance(time.Hour)
	s.backUp()
	b := s.backups[len(s.backups)-1]
	s.must(s.mqhk("note", "backup-done", target, "--started", b.started.Format(time.RFC3339)))
	return b
}

// applyWithBackup is like apply, where the last good backup may lengthen the window.
func (s *site) applyWithBackup() {
	if s.isGroup() {
		s.must(s.sim("mqsc", s.members[0], "BACKUP CFSTRUCT(*)"))
		s.advance(time.Minute)
	}
	output, runErr := s.mqhk("run", "--apply", "--format", "json", "--fail-on", "never")
	var report record.Record
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		s.t.Fatal(err, runErr)
	}
	for _, task := range report.Targets {
		s.checkFindings(task.Findings)
	}
	s.hasOtherLedger = false
}

func (s *site) checkBackupAlarm(want bool) {
	s.t.Helper()
	isLate := false
	for _, f := range s.status().Findings {
		isLate = isLate || f.Code == finding.BackupLate && f.Object == finding.LastBackup
	}
	if isLate != want {
		s.t.Fatalf("the status warns of the last good backup: %t, want %t", isLate, want)
	}
}
