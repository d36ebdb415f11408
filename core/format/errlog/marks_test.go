package errlog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// These tests cover Watermarks, which finds the recovery points in a queue manager's
// error logs. A "mark" is such a recovery point: the oldest extent that a restart needs
// (AMQ7467) or that media recovery needs (AMQ7468).
//
// MQ writes to AMQERR01.LOG and rotates it to 02 and then 03. The builders in
// helpers_test.go render a message in one of three formats: asText for those files,
// asJSON for AMQERR01.json, and asConsole for console output.

// logFiles maps file names to contents.
type logFiles map[string]string

// watermarks returns the result of Watermarks for the files. It also checks that the
// order of the files does not matter.
func (f logFiles) watermarks(tb testing.TB, manager string) Marks {
	tb.Helper()
	marks, err := Watermarks(manager, f.files()...)
	if err != nil {
		tb.Fatal(err)
	}
	backwards := f.files()
	slices.Reverse(backwards)
	again, err := Watermarks(manager, backwards...)
	if err != nil || formatMark(again.Restart) != formatMark(marks.Restart) || formatMark(again.Media) != formatMark(marks.Media) {
		tb.Errorf("result depends on file order: %s and %s, %s and %s, %v", formatMark(marks.Restart), formatMark(again.Restart), formatMark(marks.Media), formatMark(again.Media), err)
	}
	return marks
}

func (f logFiles) files() []File {
	var names []string
	for name := range f {
		names = append(names, name)
	}
	slices.Sort(names)
	var files []File
	for _, name := range names {
		files = append(files, File{Name: name, Log: strings.NewReader(f[name]), Shared: strings.HasPrefix(name, "/var/mqm/errors/")})
	}
	return files
}

// formatMark summarizes a mark as its extent, or "missing" if it is nil. If it is
// uncertain which message is the newest, the other candidates follow: "S0000128.LOG or
// S0000129.LOG". It appends ", damaged" if the log is damaged after the message, and ",
// unread" if a newer message was rejected (Mark.NewerRejected).
func formatMark(m *Mark) string {
	if m == nil {
		return "missing"
	}
	text := m.Extent
	var alternatives []string
	for _, r := range m.Alternatives {
		alternatives = append(alternatives, r.Extent)
	}
	slices.Sort(alternatives)
	for _, r := range alternatives {
		text += " or " + r
	}
	if m.Damaged {
		text += ", damaged"
	}
	if m.NewerRejected {
		text += ", unread"
	}
	return text
}

// The error logs of QM1. log1 is the newest and log3 the oldest.
const (
	log1  = "/var/mqm/qmgrs/QM1/errors/AMQERR01.LOG"
	log2  = "/var/mqm/qmgrs/QM1/errors/AMQERR02.LOG"
	log3  = "/var/mqm/qmgrs/QM1/errors/AMQERR03.LOG"
	json1 = "/var/mqm/qmgrs/QM1/errors/AMQERR01.json"
)

// See formatMark for the notation of the expected marks. Slices such as [:200] cut a
// record short, as a crash would ("torn").
func TestWatermarks(t *testing.T) {
	restartAt := func(at, extent string) string {
		return restartMessage("QM1", "2026-05-01 "+at, extent).asText(modernStyle)
	}
	mediaAt := func(at, extent string) string {
		return mediaMessage("QM1", "2026-05-01 "+at, extent).asText(modernStyle)
	}
	mq70Style := textStyle{width: 79, indent: 20, date: "01/02/2006 03:04:05 PM", release: 70, eol: "\n"}
	unrelatedAt := func(at string) string {
		return newMessage("AMQ6206", "QM1", "2026-05-01 "+at, "Command strmqm was issued.").asText(modernStyle)
	}
	tests := map[string]struct {
		logs           logFiles
		restart, media string
	}{
		"empty log":                             {logFiles{log1: ""}, "missing", "missing"},
		"both recovery points":                  {logFiles{log1: restartAt("10:00:00", "S0000128.LOG") + mediaAt("10:00:00", "S0000104.LOG")}, "S0000128.LOG", "S0000104.LOG"},
		"media message was rotated away":        {logFiles{log1: restartAt("10:00:00", "S0000128.LOG"), log2: "", log3: ""}, "S0000128.LOG", "missing"},
		"restart message was rotated away":      {logFiles{log1: mediaAt("10:00:00", "S0000104.LOG")}, "missing", "S0000104.LOG"},
		"newest file is empty after a rotation": {logFiles{log1: "", log2: restartAt("10:00:00", "S0000128.LOG") + mediaAt("10:00:00", "S0000104.LOG")}, "S0000128.LOG", "S0000104.LOG"},
		"newest message wins, not the highest extent": {logFiles{
			log1: restartAt("12:00:00", "S0000001.LOG") + mediaAt("12:00:00", "S9999998.LOG"),
			log2: restartAt("11:00:00", "S9999999.LOG") + mediaAt("11:00:00", "S9999990.LOG"),
		}, "S0000001.LOG", "S9999998.LOG"},
		"restored to an older state": {logFiles{
			log1: restartAt("10:00:00", "S0000900.LOG") + mediaAt("10:00:00", "S0000800.LOG") + restartAt("12:00:00", "S0000500.LOG") + mediaAt("12:00:00", "S0000400.LOG"),
		}, "S0000500.LOG", "S0000400.LOG"},
		"restart message is newer than media message": {logFiles{log1: mediaAt("10:00:00", "S0000104.LOG") + restartAt("11:00:00", "S0000130.LOG")}, "S0000130.LOG", "S0000104.LOG"},
		"a clock that went back": {logFiles{log1: restartAt("12:00:00", "S0000128.LOG") + restartAt("11:30:00", "S0000129.LOG") + mediaAt("11:30:00", "S0000104.LOG")},
			"S0000128.LOG or S0000129.LOG", "S0000104.LOG"},
		"clock went back, but the extent is the same":    {logFiles{log1: restartAt("12:00:00", "S0000128.LOG") + restartAt("11:30:00", "S0000128.LOG")}, "S0000128.LOG", "missing"},
		"same second, the later record in the file wins": {logFiles{log1: restartAt("12:00:00", "S0000128.LOG") + restartAt("12:00:00", "S0000129.LOG")}, "S0000129.LOG", "missing"},
		"the same record in two files":                   {logFiles{log1: restartAt("12:00:00", "S0000128.LOG"), log2: restartAt("12:00:00", "S0000128.LOG")}, "S0000128.LOG", "missing"},
		"same extent in the text and JSON logs": {logFiles{
			log1:  restartAt("12:00:00", "S0000128.LOG"),
			json1: restartMessage("QM1", "2026-05-01 12:00:01", "S0000128.LOG").asJSON(actualKeys),
		}, "S0000128.LOG", "missing"},
		"JSON log has a newer message": {logFiles{
			log1:  restartAt("12:00:00", "S0000128.LOG"),
			json1: restartMessage("QM1", "2026-05-01 13:00:00", "S0000129.LOG").asJSON(actualKeys),
		}, "S0000129.LOG", "missing"},
		"text and JSON disagree at the same time":  {logFiles{log1: restartAt("12:00:00", "S0000128.LOG"), json1: restartMessage("QM1", "2026-05-01 12:00:00", "S0000129.LOG").asJSON(actualKeys)}, "S0000129.LOG or S0000128.LOG", "missing"},
		"extent in a replay message is not a mark": {logFiles{"console": newMessage("AMQ7374", "", "2026-05-01 12:00:00", "Log replay.", "x", "y", "S0000000.LOG").asConsole(withCollector)}, "missing", "missing"},
		"console lines out of time order":          {logFiles{"console": mediaMessage("QM1", "2026-05-01 12:00:01", "S0000105.LOG").asConsole(withCollector) + mediaMessage("QM1", "2026-05-01 12:00:00", "S0000104.LOG").asConsole(withCollector)}, "missing", "S0000105.LOG or S0000104.LOG"},
		"torn after the mark":                      {logFiles{log1: restartAt("10:00:00", "S0000128.LOG") + mediaAt("10:00:00", "S0000104.LOG")[:200] + unrelatedAt("11:00:00")}, "S0000128.LOG, damaged", "missing"},
		"torn before the mark":                     {logFiles{log1: restartAt("09:00:00", "S0000127.LOG")[:200] + restartAt("10:00:00", "S0000128.LOG")}, "S0000128.LOG", "missing"},
		"torn in the older file":                   {logFiles{log1: restartAt("10:00:00", "S0000128.LOG"), log2: restartAt("09:00:00", "S0000127.LOG") + unrelatedAt("09:30:00")[:99]}, "S0000128.LOG", "missing"},
		"older file ends inside a record":          {logFiles{log1: unrelatedAt("10:00:00"), log2: restartAt("09:00:00", "S0000127.LOG") + restartAt("09:30:00", "S0000128.LOG")[:199]}, "S0000127.LOG, damaged", "missing"},
		"last record is being written":             {logFiles{log1: restartAt("10:00:00", "S0000128.LOG") + restartAt("11:00:00", "S0000129.LOG")[:300]}, "S0000128.LOG", "missing"},
		"newest message names two extents": {logFiles{log1: restartAt("10:00:00", "S0000128.LOG") + restartAt("11:00:00",
			"S0000129.LOG S0000130.LOG")}, "S0000128.LOG, unread", "missing"},
		"older message names no extent":                    {logFiles{log1: restartAt("10:00:00", "R0000128.LOG") + restartAt("11:00:00", "S0000129.LOG")}, "S0000129.LOG", "missing"},
		"only message names no extent":                     {logFiles{log1: restartAt("10:00:00", "R0000128.LOG")}, "missing", "missing"},
		"message of another queue manager":                 {logFiles{log1: restartAt("10:00:00", "S0000128.LOG") + restartMessage("QM2", "2026-05-01 11:00:00", "S0000999.LOG").asText(modernStyle)}, "S0000128.LOG", "missing"},
		"other queue manager in a shared log":              {logFiles{"/var/mqm/errors/AMQERR01.LOG": restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(mq70Style) + restartMessage("QM2", "2026-05-01 11:00:00", "S0000999.LOG").asText(mq70Style)}, "S0000128.LOG", "missing"},
		"7.0 record that does not name QM1 is rejected":    {logFiles{log1: restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(mq70Style) + restartMessage("QM2", "2026-05-01 11:00:00", "S0000999.LOG").asText(mq70Style)}, "S0000128.LOG, unread", "missing"},
		"7.0, ambiguous dates, ordered by rotation number": {logFiles{log1: restartMessage("QM1", "2026-03-04 10:00:00", "S0000128.LOG").asText(mq70Style), log2: restartMessage("QM1", "2026-02-09 10:00:00", "S0000120.LOG").asText(mq70Style)}, "S0000128.LOG", "missing"},
		"7.0, ambiguous dates and no rotation numbers":     {logFiles{"a.txt": restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(mq70Style), "b.txt": restartMessage("QM1", "2026-04-09 10:00:00", "S0000120.LOG").asText(mq70Style)}, "S0000120.LOG or S0000128.LOG", "missing"},
		"7.0, days above 12 show the date format": {logFiles{
			"a.txt": restartMessage("QM1", "2026-04-30 10:00:00", "S0000127.LOG").asText(mq70Style) + restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(mq70Style),
			"b.txt": restartMessage("QM1", "2026-03-31 10:00:00", "S0000119.LOG").asText(mq70Style) + restartMessage("QM1", "2026-04-09 10:00:00", "S0000120.LOG").asText(mq70Style)}, "S0000128.LOG", "missing"},
		"upgrade from 7.0 to 9.1 between the files": {logFiles{log1: restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle), log2: restartMessage("QM1", "2026-04-09 10:00:00", "S0000120.LOG").asText(mq70Style)}, "S0000128.LOG", "missing"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			marks := test.logs.watermarks(t, "QM1")
			got := [2]string{formatMark(marks.Restart), formatMark(marks.Media)}
			want := [2]string{test.restart, test.media}
			// It is unspecified which of two tied messages becomes the mark.
			if sortAlternatives(got) != sortAlternatives(want) {
				t.Errorf("got %q, want %q", got, want)
			}
			if (len(marks.Missing()) > 0) != (test.restart == "missing" || test.media == "missing") {
				t.Errorf("Missing() = %v, which disagrees with the expected marks", marks.Missing())
			}
		})
	}
}

// sortAlternatives normalizes the order of the extents in formatted marks.
func sortAlternatives(marks [2]string) string {
	for i, mark := range marks {
		head, flags, _ := strings.Cut(mark, ",")
		parts := strings.Split(head, " or ")
		slices.Sort(parts)
		marks[i] = strings.Join(parts, " or ") + flags
	}
	return fmt.Sprint(marks)
}

// Besides the marks, Watermarks reports the newest creation, start and end, the extent
// statistics, file system usage, and notices (messages for the administrator, with a
// count). It skips the record in the shared log that does not name QM1, and reports the
// incomplete last line as damage.
func TestWatermarksEventsAndNotices(t *testing.T) {
	record := func(at, id, text string, comments ...string) string {
		return newMessage(id, "QM1", "2026-05-01 "+at, text, comments...).asText(modernStyle)
	}
	log := record("09:00:00", "AMQ8003", "IBM MQ queue manager 'QM1' started using V9.1.0.0.", "9.1.0.0", "", "QM1") +
		restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle) +
		record("10:00:00", "AMQ7490", "Log extent statistics: 55 created. 3 reused. 12 deleted.") +
		record("10:01:00", "AMQ7472", "Object QL.A, type queue damaged.") +
		record("10:02:00", "AMQ7472", "Object QL.B, type queue damaged.") +
		record("10:03:00", "AMQ7472", "Object QL.A, type queue damaged.") +
		record("10:04:00", "AMQ7463", "The log for queue manager QM1 is full.") +
		record("10:04:00", "AMQ5782", "File system containing '/var/mqm/log/QM1' is 81% used, 9MB free.") +
		record("10:05:00", "AMQ5782", "File system containing '/var/mqm/log/QM1' is 83% used, 8MB free.") +
		record("10:05:00", "AMQ5782", "File system containing '/var/mqm/qmgrs/QM1' is 12% used, 8MB free.") +
		record("10:06:00", "AMQ8004", "IBM MQ queue manager 'QM1' ended.") +
		record("10:07:00", "AMQ6206", "Command strmqm was issued.") +
		"04/30/26 10:0"
	marks := logFiles{log1: log, log2: "", log3: "", "/var/mqm/errors/AMQERR01.LOG": newMessage("AMQ8001", "", "2026-05-01 08:00:00",
		"IBM MQ queue manager 'QM1' created.", "", "", "QM1").asText(modernStyle) +
		newMessage("AMQ6206", "", "2026-05-01 12:00:00", "Command endmqm was issued.").asText(modernStyle)}.watermarks(t, "QM1")
	timeOf := func(s *FileRecord) string {
		if s == nil {
			return ""
		}
		return s.Time.Format(time.TimeOnly)
	}
	if timeOf(marks.Newest) != "10:07:00" || timeOf(marks.Started) != "09:00:00" || timeOf(marks.Ended) != "10:06:00" || timeOf(marks.Created) != "08:00:00" {
		t.Errorf("newest %s, started %s, ended %s, created %s", timeOf(marks.Newest), timeOf(marks.Started), timeOf(marks.Ended), timeOf(marks.Created))
	}
	if s := marks.Statistics; s == nil || s.Created != 55 || s.Reused != 3 || s.Deleted != 12 {
		t.Errorf("statistics: %+v", s)
	}
	var notices, systems []string
	for _, n := range marks.Notices {
		notices = append(notices, fmt.Sprint(n.Newest.ID, " ", n.Count, " ", n.Newest.Time.Format(time.TimeOnly)))
	}
	if got := strings.Join(notices, ", "); got != "AMQ7463 1 10:04:00, AMQ7472 2 10:03:00, AMQ7472 1 10:02:00" {
		t.Errorf("unexpected notices (ID, count, newest time): %s", got)
	}
	for _, f := range marks.FileSystems {
		systems = append(systems, fmt.Sprint(f.Path, " ", f.Percent))
	}
	if got := strings.Join(systems, ", "); got != "/var/mqm/log/QM1 83, /var/mqm/qmgrs/QM1 12" {
		t.Errorf("unexpected file systems (path, percent): %s", got)
	}
	if marks.SkippedRecords != 1 || marks.DamageCount != 1 || marks.Damage[0].File != log1 || !marks.Complete || len(marks.MissingFiles) > 0 || marks.Unfinished {
		t.Errorf("skipped records %d, damage %v, complete %v, missing files %v, unfinished %v; "+
			"want 1 skipped record, 1 damaged part and an otherwise complete log", marks.SkippedRecords, marks.Damage, marks.Complete, marks.MissingFiles, marks.Unfinished)
	}
	if text := marks.Restart.Source.String(); text != "AMQ7467 in "+log1+", line 15" {
		t.Error(text)
	}
}

// Watermarks reports gaps in the sequence of rotated files, and whether the files hold
// everything that was ever logged.
func TestWatermarksMissingFiles(t *testing.T) {
	record := restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle)
	tests := map[string]struct {
		logs logFiles
		// the files that must be reported as missing
		missingFiles string
		// no record can have been rotated away
		complete bool
		// the newest file ends inside a record
		unfinished bool
	}{
		"no files":                         {logs: logFiles{}},
		"one file":                         {logs: logFiles{log1: record}, complete: true},
		"three files, two empty":           {logs: logFiles{log1: record, log2: "", log3: ""}, complete: true},
		"three files":                      {logs: logFiles{log1: record, log2: record, log3: record}},
		"three files, one damaged":         {logs: logFiles{log1: record, log2: record, log3: "\x00"}},
		"newest file is missing":           {logs: logFiles{log2: record, log3: record}, missingFiles: log1},
		"middle file is missing":           {logs: logFiles{log1: record, log3: record}, missingFiles: log2},
		"only the oldest file exists":      {logs: logFiles{log3: record}, missingFiles: log1 + " " + log2},
		"percent sign in the name":         {logs: logFiles{"/q/QM%1d/errors/AMQERR03.LOG": record, "/q/QM%1d/errors/AMQERR01.LOG": record}, missingFiles: "/q/QM%1d/errors/AMQERR02.LOG"},
		"file without a rotation number":   {logs: logFiles{"console.txt": record}},
		"newest file ends inside a record": {logs: logFiles{log1: record[:200], log2: record}, complete: true, unfinished: true},
		"older file ends inside a record":  {logs: logFiles{log1: record, log2: record[:200]}, complete: true},
		"Windows paths":                    {logs: logFiles{`C:\MQ\errors\AMQERR02.LOG`: record, `C:\MQ\errors\AMQERR01.LOG`: record}, complete: true},
	}
	for name, test := range tests {
		marks := test.logs.watermarks(t, "QM1")
		if got := strings.Join(marks.MissingFiles, " "); got != test.missingFiles || marks.Complete != test.complete || marks.Unfinished != test.unfinished {
			t.Errorf("%s: unexpected result: missing files %q, complete %v, unfinished %v", name, got, marks.Complete, marks.Unfinished)
		}
	}
}

// An empty queue manager name and a read error are errors. Rejected messages and damage
// are not: all are counted, and the first maxListed are listed.
func TestWatermarksErrors(t *testing.T) {
	if _, err := Watermarks(""); err == nil {
		t.Error("no error for an empty queue manager name")
	}
	readErr := errors.New("the disk is gone")
	_, err := Watermarks("QM1", File{Name: log1, Log: iotest.ErrReader(readErr)})
	if !errors.Is(err, readErr) || !strings.Contains(err.Error(), log1) {
		t.Error(err)
	}
	marks := logFiles{log1: strings.Repeat(restartMessage("QM1", "2026-05-01 10:00:00", "R0000128.LOG").asText(modernStyle)+strings.Repeat("\x00", 3), 300)}.watermarks(t, "QM1")
	if marks.RejectedCount != 300 || len(marks.Rejected) != maxListed || marks.DamageCount != 300 || len(marks.Damage) != maxListed {
		t.Errorf("rejected messages: %d counted, %d listed; damage: %d counted, %d listed; want 300 and maxListed for both",
			marks.RejectedCount, len(marks.Rejected), marks.DamageCount, len(marks.Damage))
	}
	if err := marks.Rejected[0].Err; err == nil || !strings.Contains(err.Error(), "names no extent") {
		t.Error(err)
	}
}

// localRecord returns a record in the 7.x layout, which has only a local time.
func localRecord(at, text string) string {
	return "-------------------------------------------------------------------------------\n" +
		at + " - Process(1.1) User(mqm) Program(amqzxma0)\n" + text + "\n\nEXPLANATION:\nx\nACTION:\nNone.\n" +
		"----- amqzxma0.c : 1 ----------------------------------------------------------\n"
}

// A mark is current only if it follows every lifecycle event (creation, start or end of
// the queue manager) both in the file and in time. Clocks can go back, and local clocks
// do so every autumn. The events are AMQ8001 (created), AMQ8003 (started) and AMQ8004
// (ended).
func TestLaterLifecycleEvent(t *testing.T) {
	bothPoints := func(at string) string {
		return localRecord(at, "AMQ7467: The oldest log file required to start queue manager QM1 is S0000126.LOG.") +
			localRecord(at, "AMQ7468: The oldest log file required to perform media recovery of queue manager QM1 is S0000125.LOG.")
	}
	event := func(at, id string) string { return localRecord(at, id+": queue manager QM1.") }
	const early, middle, late = "10/25/2026 02:10:00", "10/25/2026 02:30:00", "10/25/2026 03:10:00"
	for _, c := range []struct {
		name   string
		log    logFiles
		wantID string // the event that may be later than the marks; "" if they are current
	}{
		{"no event", logFiles{"AMQERR01.LOG": bothPoints(middle)}, ""},
		{"start before the mark", logFiles{"AMQERR01.LOG": event(early, "AMQ8003") + bothPoints(middle)}, ""},
		{"start in the same second", logFiles{"AMQERR01.LOG": event(middle, "AMQ8003") + bothPoints(middle)}, ""},
		{"start after the mark with an earlier time", logFiles{"AMQERR01.LOG": bothPoints(middle) + event(early, "AMQ8003")}, "AMQ8003"},
		{"creation after the mark with an earlier time", logFiles{"AMQERR01.LOG": bothPoints(middle) + event(early, "AMQ8001")}, "AMQ8001"},
		{"end after the mark with an earlier time", logFiles{"AMQERR01.LOG": bothPoints(middle) + event(early, "AMQ8004")}, "AMQ8004"},
		{"start before the mark with a later time", logFiles{"AMQERR01.LOG": event(late, "AMQ8003") + bothPoints(middle)}, "AMQ8003"},
		{"second start after the mark, with an earlier time than the first", logFiles{"AMQERR01.LOG": event(early, "AMQ8003") + bothPoints(middle) + event("10/25/2026 02:05:00", "AMQ8003")}, "AMQ8003"},
		{"the older file has the start", logFiles{"AMQERR02.LOG": event(early, "AMQ8003"), "AMQERR01.LOG": bothPoints(middle)}, ""},
		{"the newer file has the start, with an earlier time", logFiles{"AMQERR02.LOG": bothPoints(middle), "AMQERR01.LOG": event(early, "AMQ8003")}, "AMQ8003"},
		{"the older file has the start, with a later time", logFiles{"AMQERR02.LOG": event(late, "AMQ8003"), "AMQERR01.LOG": bothPoints(middle)}, "AMQ8003"},
	} {
		marks := c.log.watermarks(t, "QM1")
		for _, mark := range []*Mark{marks.Restart, marks.Media} {
			if got := laterEventID(mark); got != c.wantID {
				t.Errorf("%s: later event = %q, want %q", c.name, got, c.wantID)
			}
		}
	}
	// The log replay messages also indicate a start, because AMQ8003 may be excluded from
	// the log or rotated away.
	for _, id := range []string{"AMQ7229", "AMQ7230", "AMQ7231", "AMQ7232", "AMQ7233", "AMQ7374"} {
		marks := logFiles{"AMQERR01.LOG": bothPoints(early) + event(middle, id)}.watermarks(t, "QM1")
		if got := laterEventID(marks.Restart); got != id {
			t.Errorf("start indicated by %s: later event = %q", id, got)
		}
	}
}

// A series is one set of rotating log files. Records of different series, here in
// directories a and b, can only be ordered by time.
func TestLaterLifecycleEventInOtherSeries(t *testing.T) {
	record := func(at, id string) string {
		return fmt.Sprintf(`{"ibm_messageId":"%s","ibm_datetime":"2026-05-27T%s:00.000Z","ibm_serverName":"QM1","ibm_commentInsert2":"S0000112.LOG","loglevel":"INFO","message":"%s: x"}`+"\n", id, at, id)
	}
	marks := func(at string) string { return record(at, "AMQ7467I") + record(at, "AMQ7468I") }
	for at, want := range map[string]string{"09:59": "", "10:00": "AMQ8003", "10:01": "AMQ8003"} {
		got := logFiles{"a/AMQERR01.json": marks("10:00"), "b/AMQERR01.json": record(at, "AMQ8003I")}.watermarks(t, "QM1")
		if id := laterEventID(got.Media); id != want {
			t.Errorf("start at %s: later event = %q, want %q", at, id, want)
		}
	}
	if got := (logFiles{"a/AMQERR01.json": record("09:00", "AMQ8003I") + marks("10:00")}).watermarks(t, "QM1"); got.Restart.LaterLifecycleEvent != nil {
		t.Errorf("later event = %v, want none", got.Restart.LaterLifecycleEvent)
	}
}

// laterEventID returns the message ID of the mark's later lifecycle event without its
// severity letter, or "" if there is none.
func laterEventID(m *Mark) string {
	if m == nil || m.LaterLifecycleEvent == nil {
		return ""
	}
	return strings.TrimRight(m.LaterLifecycleEvent.ID, "IWEST")
}
