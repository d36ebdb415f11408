package ibmi

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// AMQJRNINF is read twice, and deletion is blocked if the point moved back in between.
func TestUserSpaceReadTwice(t *testing.T) {
	secondReading := func(space string) *fakeSystem { return fullSystem().with("user space, second reading", space) }
	runCases(t, []journalCase{
		{name: "unchanged", system: secondReading("AMQA000008LIBA      20260527140535123"), deletes: defaultDeletes},
		{name: "moved forward: the first reading is used", system: secondReading("AMQA000009LIBA      20260527160000500"), deletes: defaultDeletes, findings: "recovery-point-uncertain"},
		{name: "moved forward in the same receiver", system: secondReading("AMQA000008LIBA      20260527140535124"), deletes: defaultDeletes, findings: "recovery-point-uncertain"},
		{name: "moved back", system: secondReading("AMQA000008LIBA      20260527140535122"), findings: "recovery-point-went-back"},
		{name: "moved back to another receiver", system: secondReading("AMQA000007LIBA      20260527130000000"), findings: "recovery-point-went-back"},
		{name: "receiver name changed to asterisks", system: secondReading("**********LIBA      20260527140535123"), findings: "recovery-point-went-back"},
		{name: "receiver name changed to asterisks, with a later time", system: secondReading("**********LIBA      20260527160000500"), findings: "recovery-point-went-back"},
		{name: "another receiver at the same time", system: secondReading("AMQA000009LIBA      20260527140535123"), findings: "recovery-point-went-back"},
		{name: "another library at the same time", system: secondReading("AMQA000008LIBB      20260527140535123"), findings: "recovery-point-went-back"},
		{name: "unreadable the second time", system: secondReading("AMQA000008LIBA      2026052714053512"), findings: "recovery-point-invalid"},
		{name: "asterisks both times", system: archivedSystem(), strategy: recovery.FastStartup, deletes: "006 delete"},
		{name: "asterisks first, a receiver name the second time", system: archivedSystem().with("user space, second reading",
			"AMQA000005LIBA      20260527090000000"), strategy: recovery.FastStartup, findings: "recovery-point-went-back"},
	})
}

// A recovery point is located by its receiver name and by the time of its journal entry.
// If they allow several receivers, the oldest is used. A tie means that the entry was
// written in the same second as a receiver was attached.
//
// The cases of the recovery point tests modify fullSystem, a fake IBM i system. It has
// the receivers AMQA000006 to AMQA000010, written 006 to 010 in the expected results; the
// store has copies of 004 to 006. They were attached on 2026-05-27 at these times:
//
//	006 10:15   007 12:20   008 13:59   009 15:00   010 17:12
//
// The media recovery point is in 008 and the restart point in 009. The current time is
// 2026-05-28 02:00. "Listed" receivers are those on the system.
//
// In a case, deletes lists the receivers that a plan would delete. It is empty if
// deletion is blocked, and defaultDeletes is 006 and 007. points gives the receiver in
// which each recovery point is located. timeline lists all receivers, with brackets
// around those that are not on the system.
//
// The user space (an IBM i data object) AMQJRNINF holds the "published" recovery point,
// which is the older of the two. For example:
//
//	AMQA000008LIBA      20260527140535123
//
// The first 10 characters are the receiver (asterisks if it was deleted), the next 10 its
// library, and the rest is the time of a journal entry: 2026-05-27 14:05:35.123.
func TestLocateRecoveryPoint(t *testing.T) {
	userSpace := func(text string) *fakeSystem {
		return fullSystem().with("user space", text).without("messages").without("status")
	}
	runCases(t, []journalCase{
		{name: "by name and time", system: userSpace("AMQA000008LIBA      20260527140535123"), deletes: defaultDeletes, points: "published 008"},
		{name: "a tie keeps the previous receiver too", system: userSpace("AMQA000008LIBA      20260527135900900"), deletes: "006 delete", findings: "recovery-point-uncertain", points: "published 007"},
		{name: "a tie with the oldest listed receiver needs its archived predecessor", system: userSpace("AMQA000006LIBA      20260527101500500"), findings: "recovery-point-uncertain", points: "published 005"},
		{name: "name says 007, time says 008", system: userSpace("AMQA000007LIBA      20260527140535123"), deletes: "006 delete", findings: "recovery-point-uncertain", points: "published 007"},
		{name: "name says 009, time says 008", system: userSpace("AMQA000009LIBA      20260527140535123"), deletes: defaultDeletes, findings: "recovery-point-uncertain", points: "published 008"},
		{name: "time older than all receivers", system: userSpace("AMQA000009LIBA      20260520140535123"), findings: "recovery-point-uncertain"},
		{name: "the named receiver is not on the system", system: userSpace("AMQA000003LIBA      20260527040535123"), findings: "log-gap", timeline: "[003] [004] [005] 006 007 008 009 010"},
		{name: "the name in another library", system: userSpace("AMQA000008LIBB      20260527140535123"), findings: "log-gap"},
		{name: "no library", system: userSpace("AMQA000008          20260527140535123"), deletes: defaultDeletes},
		{name: "no name: located by time", system: userSpace("          LIBA      20260527140535123"), deletes: defaultDeletes, findings: "recovery-point-uncertain", points: "published 008"},
		{name: "no name, and the time is a tie", system: userSpace("          LIBA      20260527135900900"), deletes: "006 delete", findings: "recovery-point-uncertain recovery-point-uncertain", points: "published 007"},
		{name: "no name, and the time is older than all receivers", system: userSpace("          LIBA      20260526140535123"), findings: "recovery-point-uncertain"},
		{name: "more than an hour in the future", system: userSpace("AMQA000010LIBA      20260528030000001"), findings: "recovery-point-invalid"},
		{name: "an hour in the future is accepted, as the clock may have gone back", system: userSpace("AMQA000010LIBA      20260528030000000"), deletes: "006 delete, 007 delete, 008 delete, 009 archive+delete"},
		{name: "asterisks, and the time is in a receiver that is only in the store", system: userSpace("**********LIBA      20260527090000000"), findings: "", points: "published 005"},
		{name: "asterisks, and the time points to a listed receiver", system: userSpace("**********LIBA      20260527140535123"), findings: "recovery-point-invalid"},
		{name: "asterisks, older than all receivers", system: userSpace("**********LIBA      20260401080000000"), findings: ""},
		{name: "asterisks, but the receiver has been restored and is on hold", strategy: recovery.Conservative,
			system: userSpace("**********LIBA      20260527110000000").with("holds", "ID,UNTIL,SEGMENT,REASON\nr1,,AMQA000006,restored\n"), findings: "", points: "published 006, hold 006"},
	})
}

// MQ sends the messages AMQ7460 and AMQ7462 as a pair; they report the restart and media
// recovery points. The fast-startup strategy needs a restart point, from AMQ7460 or from
// RECLOG of DISPLAY QMSTATUS.
func TestPointsFromMessages(t *testing.T) {
	fastStartup := recovery.FastStartup
	fastDeletes := "006 delete, 007 delete, 008 archive+delete"
	runCases(t, []journalCase{
		{name: "the newest pair of messages is used", system: fullSystem(), strategy: fastStartup, deletes: fastDeletes},
		{name: "RECLOG is enough", system: fullSystem().without("messages"), strategy: fastStartup, deletes: fastDeletes},
		{name: "AMQ7460 is enough", system: fullSystem().without("status"), strategy: fastStartup, deletes: fastDeletes},
		{name: "no source of the restart point", system: fullSystem().without("status").without("messages"), strategy: fastStartup},
		{name: "message older than AMQJRNINF", system: fullSystem().edited(t, "messages", "AMQA000008LIBA      20260527140535123", "AMQA000007LIBA      20260527123500000").without("status"),
			deletes: "006 delete", findings: "recovery-point-uncertain"},
		{name: "message newer than AMQJRNINF", system: fullSystem().edited(t, "messages", "AMQA000008LIBA      20260527140535123",
			"AMQA000009LIBA      20260527153500000").without("status").without("history"),
			deletes: defaultDeletes, findings: "recovery-point-uncertain"},
		{name: "a message names two receivers", system: fullSystem().edited(t, "messages", "20260527140535123", "AMQA000007").without("history"), deletes: "006 delete"},
		{name: "only a message says that its receiver is gone", system: fullSystem().edited(t, "messages", "AMQA000008LIBA      20260527140535123",
			"**********LIBA"), findings: "recovery-point-invalid"},
		{name: "a message is older by the offset from UTC", system: fullSystem().edited(t, "messages", "AMQA000008LIBA      20260527140535123", "20260527120535123").without("history"),
			findings: "recovery-point-uncertain"},
		{name: "a message lacks the time at which it was sent", system: fullSystem().edited(t, "messages", "2026-05-27-17.30.00.200000", ""), findings: "response-invalid"},
		{name: "the restart point is in the future", system: fullSystem().edited(t, "messages", "20260527160000500", "20260529160000500"), findings: "recovery-point-invalid"},
		{name: "the two messages were sent an hour apart", system: fullSystem().with("messages", messageHeader+
			"LIBA,QMQMMSG,AMQ7460,2026-05-27-17.30.00.100000,AMQA000009LIBA\nLIBA,QMQMMSG,AMQ7462,2026-05-27-16.30.00.200000,AMQA000008LIBA\n"), findings: "recovery-point-invalid"},
	})
}

// DISPLAY QMSTATUS supplies the restart (RECLOG) and media (MEDIALOG) recovery points,
// and shows whether the queue manager is running.
func TestQueueManagerStatus(t *testing.T) {
	fastStartup := recovery.FastStartup
	fastDeletes := "006 delete, 007 delete, 008 archive+delete"
	status := func(text string) *fakeSystem { return fullSystem().without("messages").with("status", text) }
	runCases(t, []journalCase{
		{name: "full runmqsc output on several lines", strategy: fastStartup, deletes: fastDeletes, system: status("     1 : DISPLAY QMSTATUS ALL\nAMQ8705I: Display Queue Manager Status Details.\n   QMNAME(QM1)                             STATUS(RUNNING)\n   RECLOG(AMQA000009)\n   MEDIALOG(AMQA000008)\n")},
		{name: "blank RECLOG", strategy: fastStartup, system: status("QMNAME(QM1) STATUS(RUNNING) RECLOG( ) MEDIALOG( )")},
		{name: "extent names instead of receiver names", strategy: fastStartup, system: status("QMNAME(QM1) STATUS(RUNNING) RECLOG(S0000000.LOG) MEDIALOG(S0000000.LOG)")},
		{name: "no attributes of the log", strategy: fastStartup, system: status("QMNAME(QM1) STATUS(RUNNING)")},
		{name: "RECLOG is too long for a receiver name", strategy: fastStartup, system: status("QMNAME(QM1) STATUS(RUNNING) RECLOG(AMQA0000099)")},
		{name: "starting", strategy: fastStartup, findings: "queue-manager-not-running", system: status("QMNAME(QM1) STATUS(STARTING) RECLOG(AMQA000009)")},
		{name: "quiescing", strategy: fastStartup, findings: "queue-manager-not-running", system: status("QMNAME(QM1) STATUS(QUIESCING) RECLOG(AMQA000009)")},
		{name: "another queue manager", strategy: fastStartup, findings: "response-invalid", system: status("QMNAME(QM2) STATUS(STARTING) RECLOG(AMQA000009)")},
		{name: "the response is only an error message", strategy: fastStartup, findings: "queue-manager-not-running", system: status("AMQ8146E: IBM MQ queue manager not available.\n")},
		{name: "empty response", strategy: fastStartup, findings: "response-invalid", system: status("")},
		{name: "truncated", strategy: fastStartup, findings: "response-invalid", system: status("QMNAME(QM1) STATUS(RUNNING) RECLOG(AMQA0000")},
		{name: "the MQ version lacks DISPLAY QMSTATUS", strategy: fastStartup, system: status("AMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY QMSTATUS\n")},
		{name: "not authorized", strategy: fastStartup, system: fullSystem().without("messages").failing("status", "AMQ8135")},
		{name: "RECLOG is older than the other sources", strategy: fastStartup, deletes: "006 delete", system: fullSystem().without("history").edited(t, "status", "RECLOG(AMQA000009)", "RECLOG(AMQA000007)")},
		{name: "RECLOG moved back since an earlier run", strategy: fastStartup, findings: "recovery-point-went-back", system: fullSystem().edited(t, "status", "RECLOG(AMQA000009)", "RECLOG(AMQA000007)")},
		{name: "the queue manager is not available", findings: "queue-manager-not-running", system: fullSystem().failing("status", "AMQ8146E: IBM MQ queue manager not available.")},
		{name: "the media point moved back since an earlier run", findings: "recovery-point-went-back", system: fullSystem().with("history",
			"AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T20:00:00Z,media,LIBA,AMQA000009,x\n")},
		{name: "the media point moved forward", deletes: defaultDeletes, system: fullSystem().with("history", "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T20:00:00Z,media,LIBA,AMQA000007,x\n")},
		{name: "AMQJRNINF is older than both messages: it may be the restart point", strategy: fastStartup, deletes: "006 delete", findings: "recovery-point-uncertain", system: fullSystem().without("history").with("user space", "AMQA000007LIBA      20260527130000000\n")},
		{name: "RECLOG names an unlisted receiver", strategy: fastStartup, findings: "log-gap", system: status("QMNAME(QM1) STATUS(RUNNING) RECLOG(AMQA000099)").without("history")},
	})
}

// AMQ7432 reports that a recovery failed for lack of a journal entry. It blocks deletion
// unless MQ has sent a newer pair of recovery point messages (AMQ7460 and AMQ7462).
func TestRecoveryFailedAndDamageMessages(t *testing.T) {
	withMessage := func(line string) *fakeSystem {
		s := fullSystem()
		return s.with("messages", s.responses["messages"]+line)
	}
	runCases(t, []journalCase{
		{name: "AMQ7432 after the newest pair", system: withMessage("LIBA,QMQMMSG,AMQ7432,2026-05-27-18.00.00.000000,entry not available,\n"), findings: "recovery-failed"},
		{name: "AMQ7432 at the same time", system: withMessage("LIBA,QMQMMSG,AMQ7432,2026-05-27-17.30.00.200000,entry not available,\n"), findings: "recovery-failed"},
		{name: "AMQ7432 before the newest pair", system: withMessage("LIBA,QMQMMSG,AMQ7432,2026-05-27-17.29.00.000000,entry not available,\n"), deletes: defaultDeletes},
		{name: "AMQ7432 on the message queue of another library", system: withMessage("LIBB,QMQMMSG,AMQ7432,2026-05-27-18.00.00.000000,entry not available,\n"), deletes: defaultDeletes},
		{name: "AMQ7472 (object damaged) does not block deletion", system: withMessage("LIBA,QMQMMSG,AMQ7472E,2026-05-27-18.00.00.000000,object Q1 damaged,\n"), findings: "object-damaged", deletes: defaultDeletes},
		{name: "AMQ7432 and no recovery point", system: fullSystem().with("messages", messageHeader+"LIBA,QMQMMSG,AMQ7432,2026-05-27-10.00.00.000000,x\n"), findings: "recovery-failed"},
	})
	damaged := withMessage("LIBA,QMQMMSG,AMQ7472E,2026-05-26-17.00.00.000000,object Q0 damaged,\nLIBA,QMQMMSG,AMQ7472E,2026-05-27-18.00.00.000000,object Q1 damaged,\n").read(t).Messages.Damaged
	if len(damaged) != 1 || damaged[0] != "AMQ7472 sent 2026-05-27 18:00:00 object Q1 damaged" {
		t.Errorf("damage messages: %q", damaged)
	}
}

// When daylight saving ends, a message with an earlier local time may have been sent
// later. A failed recovery (AMQ7432) at 02:10 therefore still blocks deletion after
// recovery points sent at 02:50, unless the time zone is known and the hour was not
// repeated in it.
func TestMissingEntryInRepeatedHour(t *testing.T) {
	s := fullSystem().with("messages", messageHeader+
		"LIBA,QMQMMSG,AMQ7460,2026-05-27-02.50.00.000000,AMQA000009LIBA\nLIBA,QMQMMSG,AMQ7462,2026-05-27-02.50.00.000000,AMQA000008LIBA\n"+
		"LIBA,QMQMMSG,AMQ7432,2026-05-27-02.10.00.000000,\n")
	if state := s.read(t); !hasCode(state, finding.RecoveryFailed) {
		t.Errorf("unknown zone: findings %s", findingCodes(state))
	}
	s.userSpaceReads = 0 // reset the fake system for a second observation
	berlin := testTarget
	berlin.Zone = "Europe/Berlin" // no hour repeats there in May
	if state := s.readAs(t, berlin); hasCode(state, finding.RecoveryFailed) {
		t.Errorf("known zone: findings %s", findingCodes(state))
	}
}

// toEBCDIC encodes text in CCSID 37.
func toEBCDIC(text string) string {
	encoded, err := charmap.CodePage037.NewEncoder().String(text)
	if err != nil {
		panic(err)
	}
	return encoded
}

func TestParseUserSpace(t *testing.T) {
	tests := []struct {
		name, body    string
		receiver, lib string
		deleted       bool   // the receiver's name is asterisks
		entry         string // time of the journal entry
	}{
		{"text", "AMQA000008QMMP1     20030527140535123", "AMQA000008", "QMMP1", false, "2003-05-27 14:05:35.123"},
		{"line end after it", "AMQA000008LIBA      20260527140535123\r\n", "AMQA000008", "LIBA", false, "2026-05-27 14:05:35.123"},
		{"blanks and NULs after it", "AMQA000008LIBA      20260527140535123  \x00\x00", "AMQA000008", "LIBA", false, "2026-05-27 14:05:35.123"},
		{"library of ten characters", "AMQA000008QMSATURN.Q20260527140535123", "AMQA000008", "QMSATURN.Q", false, "2026-05-27 14:05:35.123"},
		{"asterisks", "**********LIBA      20260401080000000", "", "LIBA", true, "2026-04-01 08:00:00"},
		{"blank name", "          LIBA      20260401080000000", "", "LIBA", false, "2026-04-01 08:00:00"},
		{"blank library", "AMQA000008          20260401080000000", "AMQA000008", "", false, "2026-04-01 08:00:00"},
		{"leap day", "AMQA000008LIBA      20240229000000000", "AMQA000008", "LIBA", false, "2024-02-29 00:00:00"},
		{"EBCDIC", toEBCDIC("AMQA000008QMSATURN.Q20260527140535123"), "AMQA000008", "QMSATURN.Q", false, "2026-05-27 14:05:35.123"},
		{"EBCDIC, asterisks, padded", toEBCDIC("**********QM_$#@19  20260527140535123  ") + "\x00\x00", "", "QM_$#@19", true, "2026-05-27 14:05:35.123"},
		{"EBCDIC, every letter", toEBCDIC("AJRZISBKTL") + toEBCDIC("CDEFGHMNOP") + toEBCDIC("20260527140535123"), "AJRZISBKTL", "CDEFGHMNOP", false, "2026-05-27 14:05:35.123"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			point, err := parseUserSpace([]byte(test.body))
			if err != nil {
				t.Fatal(err)
			}
			if point.kind != recovery.Published || point.name != test.receiver || point.library != test.lib || point.deleted != test.deleted || point.entryTime.String() != test.entry {
				t.Errorf("got %+v, want receiver %q in %q, deleted %t, entry %s", point, test.receiver, test.lib, test.deleted, test.entry)
			}
		})
	}
}

func TestParseUserSpaceInvalid(t *testing.T) {
	tests := []struct{ name, body, wantErr string }{
		{"empty", "", "0 characters instead of 37"},
		{"36 characters", "AMQA000008LIBA      2026052714053512", "36 characters"},
		{"36 characters in EBCDIC", toEBCDIC("AMQA000008LIBA      2026052714053512"), "36 characters"},
		{"38 characters", "AMQA000008LIBA      202605271405351234", "38 characters"},
		{"a second entry after it", "AMQA000008LIBA      20260527140535123\nAMQA000004LIBA      20260527140535123\n", "75 characters"},
		{"junk after it", "AMQA000008LIBA      20260527140535123 x", "39 characters"},
		{"junk after it in EBCDIC", toEBCDIC("AMQA000008LIBA      20260527140535123 X"), "39 characters"},
		{"partial asterisks", "*********8LIBA      20260527140535123", "invalid receiver name"},
		{"nine asterisks", "********* LIBA      20260527140535123", "invalid receiver name"},
		{"lower case", "amqa000008LIBA      20260527140535123", "invalid receiver name"},
		{"a digit in front", "0AMQA00008LIBA      20260527140535123", "invalid receiver name"},
		{"a blank within", "AMQA 00008LIBA      20260527140535123", "invalid receiver name"},
		{"NULs for a name", strings.Repeat("\x00", 10) + "LIBA      20260527140535123", "invalid receiver name"},
		{"asterisks for a library", "AMQA000008**********20260527140535123", "invalid library name"},
		{"blank date", "AMQA000008LIBA                       ", "14 characters"},
		{"zero date", "AMQA000008LIBA      00000000000000000", "invalid entry time"},
		{"asterisks for a date", "AMQA000008LIBA      *****************", "invalid entry time"},
		{"30 February", "AMQA000008LIBA      20260230140535123", "invalid entry time"},
		{"hour 24", "AMQA000008LIBA      20260227240535123", "invalid entry time"},
		{"other form of time", "AMQA000008LIBA      2026-05-27-14.05.", "invalid entry time"},
		{"EBCDIC with a foreign character", toEBCDIC("AMQA00000") + "\x81" + toEBCDIC("LIBA      20260527140535123"), "invalid receiver name"},
	}
	for _, test := range tests {
		if point, err := parseUserSpace([]byte(test.body)); err == nil || !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s: got %+v, %v; want error %q", test.name, point, err, test.wantErr)
		}
	}
}

func TestIsObjectName(t *testing.T) {
	for name, want := range map[string]bool{
		"A": true, "QMSATURN.Q": true, "$A_1": true, "#1": true, "@": true,
		"": false, "ABCDEFGHIJK": false, "1A": false, ".A": false, "_A": false, "A B": false, "a": false, "A*": false, "\u00c4": false,
	} {
		if isObjectName(name) != want {
			t.Errorf("isObjectName(%q) = %t, want %t", name, !want, want)
		}
	}
}

// If an earlier run saw a recovery point in a receiver that has since been deleted, that
// is normal. If it saw one in a receiver that is not yet attached, the journal was
// reverted to an older state and deletion is blocked.
//
// The last five digits of a receiver's name count up and wrap around. A name therefore
// counts as ahead of the attached AMQA000010 only if it is less than 50000, half the
// range, ahead. The digit before those five is the "restore digit", which goes up when a
// journal is restored from a backup.
func TestCompareWithEarlierRuns(t *testing.T) {
	withPastPoint := func(at, name string) *fakeSystem {
		return fullSystem().with("history", "AT,KIND,LIBRARY,SEGMENT,POSITION\n"+at+",media,LIBA,"+name+",2026-05-27 14:05:35.123\n")
	}
	const pastTime, futureTime = "2026-05-27T20:00:00Z", "2026-06-27T20:00:00Z"
	runCases(t, []journalCase{
		{name: "in a deleted receiver", system: withPastPoint(pastTime, "AMQA000003"), deletes: defaultDeletes},
		{name: "in a deleted receiver, clock set back since", system: withPastPoint(futureTime, "AMQA000003"), deletes: defaultDeletes},
		{name: "in a listed receiver, clock set back since", system: withPastPoint(futureTime, "AMQA000007"), deletes: defaultDeletes},
		{name: "in the receiver after the attached one", system: withPastPoint(pastTime, "AMQA000011"), findings: "recovery-point-went-back"},
		{name: "just under half the number range ahead", system: withPastPoint(pastTime, "AMQA050009"), findings: "recovery-point-went-back"},
		{name: "half the number range ahead counts as behind", system: withPastPoint(pastTime, "AMQA050010"), deletes: defaultDeletes},
		{name: "before the names wrapped", system: withPastPoint(pastTime, "AMQA099990"), deletes: defaultDeletes},
		{name: "before all six digits wrapped", system: withPastPoint(pastTime, "AMQA999990"), deletes: defaultDeletes},
		{name: "the name has a higher restore digit", system: withPastPoint(pastTime, "AMQA100003"), findings: "recovery-point-went-back"},
		{name: "another journal's receiver, observed in the past", system: withPastPoint(pastTime, "AMQC000011"), deletes: defaultDeletes},
		{name: "another journal's receiver, observed in the future", system: withPastPoint(futureTime, "AMQC000003"), findings: "recovery-point-went-back"},
		{name: "another journal's receiver, current time unknown", system: func() *fakeSystem {
			s := withPastPoint(futureTime, "AMQC000003")
			s.at = time.Time{} // the current time is unknown
			return s
		}(), deletes: defaultDeletes},
	})
}
