package ibmi

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

func parseReceiverTable(t *testing.T, body string) ([]Receiver, error) {
	t.Helper()
	table, err := mq.ReadTable([]byte(body))
	if err != nil {
		t.Fatal(err)
	}
	return readReceivers(table, wallClock{}, "QM1", "LIBA", "AMQAJRN")
}

// minimalHeader has the columns that a list of receivers must have. In the rows below, a
// time such as 1260527101500 has IBM i's format CYYMMDDHHMMSS, where century 1 means
// 20YY: it is 2026-05-27 10:15:00.
const minimalHeader = "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,STATUS,ATTACH_TIMESTAMP"

// A status is a word or a numeric API code. Any other value, such as a translated word,
// gives StateUnknown.
func TestReadReceiverStates(t *testing.T) {
	for word, want := range map[string]recovery.State{
		"ATTACHED": recovery.Current, "ONLINE": recovery.Online, "SAVED": recovery.Saved, "FREED": recovery.Freed, "PARTIAL": recovery.Partial, "EMPTY": recovery.Empty,
		"1": recovery.Current, "2": recovery.Online, "3": recovery.Saved, "4": recovery.Freed, "5": recovery.Partial, "6": recovery.Empty,
		"*SAVED": recovery.Saved, "saved": recovery.Saved, " SAVED ": recovery.Saved,
		"GESICHERT": recovery.StateUnknown, "": recovery.StateUnknown, "7": recovery.StateUnknown, "0": recovery.StateUnknown, "SAVE": recovery.StateUnknown, "ATTACHE": recovery.StateUnknown,
	} {
		receivers, err := parseReceiverTable(t, minimalHeader+"\nLIBA,AMQA000001,"+word+",1260527101500\n")
		if err != nil || len(receivers) != 1 || receivers[0].State != want {
			t.Errorf("status %q: got %+v, %v; want state %s", word, receivers, err, want)
		}
	}
}

func TestReadReceiver(t *testing.T) {
	receivers, err := parseReceiverTable(t, minimalHeader+",DETACH_TIMESTAMP,SIZE,FIRST_SEQUENCE_NUMBER,LAST_SEQUENCE_NUMBER,PREVIOUS_JOURNAL_RECEIVER,NEXT_JOURNAL_RECEIVER,NEXT_JOURNAL_RECEIVER_LIBRARY\n"+
		"LIBA,AMQA000001,SAVED,1260527101500,2026-05-27-12.20.00.000000,100412,1.000,18446744073709551600,*NONE,AMQA000002,LIBB\n")
	if err != nil {
		t.Fatal(err)
	}
	r := receivers[0]
	if r.ID != (recovery.SegmentID{QueueManager: "QM1", Library: "LIBA", Name: "AMQA000001"}) || r.Status != "SAVED" ||
		r.Attach.String() != "2026-05-27 10:15:00" || r.Detach.String() != "2026-05-27 12:20:00" {
		t.Errorf("name, status or times: %+v", r)
	}
	if r.Bytes != 100412*1024 || r.First != 1 || r.Last != 18446744073709551600 {
		t.Errorf("SIZE is in KB: %d; sequence numbers %d to %d", r.Bytes, r.First, r.Last)
	}
	if r.Previous.Name != "" || r.Next != (recovery.SegmentID{QueueManager: "QM1", Library: "LIBB", Name: "AMQA000002"}) {
		t.Errorf("links: %+v, %+v", r.Previous, r.Next)
	}
}

func TestReadReceiversOfOneJournal(t *testing.T) {
	receivers, err := parseReceiverTable(t, minimalHeader+",JOURNAL_LIBRARY,JOURNAL_NAME\n"+
		"LIBA,AMQA000001,SAVED,1260527101500,LIBA,AMQAJRN\n"+
		"LIBA,AMQB000001,SAVED,no time,LIBA,AMQBJRN\n"+
		"LIBA,AMQA000003,SAVED,1260527101500,LIBB,AMQAJRN\n"+
		"LIBC,AMQA000002,SAVED,1260527101500,LIBA,AMQAJRN\n"+ // a receiver of this journal in another library
		"LIBA,AMQA000099,EMPTY,,,\n") // a receiver without a journal
	if err != nil || len(receivers) != 2 || receivers[1].ID.Library != "LIBC" {
		t.Errorf("got %+v, %v; want the two receivers of LIBA/AMQAJRN", receivers, err)
	}
}

func TestReadReceiversInvalid(t *testing.T) {
	good := "LIBA,AMQA000001,SAVED,1260527101500"
	tests := []struct{ name, body, wantErr string }{
		{"no attach time", minimalHeader + "\n" + good + "\nLIBA,AMQA000002,SAVED,\n", "line 3: AMQA000002 has no attach time"},
		{"zeros for an attach time", minimalHeader + "\nLIBA,AMQA000002,ATTACHED,0000000000000\n", "line 2: AMQA000002 has no attach time"},
		{"wrong attach time", minimalHeader + "\nLIBA,AMQA000002,SAVED,1261327101500\n", "line 2: attach time of AMQA000002"},
		{"wrong detach time", minimalHeader + ",DETACH_TIMESTAMP\n" + good + ",soon\n", "line 2: detach time of AMQA000001"},
		{"duplicate receiver", minimalHeader + "\n" + good + "\n" + good + "\n", "line 3: receiver LIBA/AMQA000001 is also on line 2"},
		{"no name", minimalHeader + "\nLIBA,,SAVED,1260527101500\n", "line 2: invalid receiver name \"\" in library \"LIBA\""},
		{"no library", minimalHeader + "\n,AMQA000001,SAVED,1260527101500\n", "invalid receiver name"},
		{"size is not a number", minimalHeader + ",SIZE\n" + good + ",much\n", "line 2: size of AMQA000001"},
		{"negative size", minimalHeader + ",SIZE\n" + good + ",-1\n", "size of AMQA000001"},
		{"size too large", minimalHeader + ",SIZE\n" + good + ",1125899906842625\n", "size of AMQA000001"},
		{"broken sequence number", minimalHeader + ",FIRST_SEQUENCE_NUMBER\n" + good + ",1.5\n", "AMQA000001: FIRST_SEQUENCE_NUMBER"},
		{"sequence number too large", minimalHeader + ",LAST_SEQUENCE_NUMBER\n" + good + ",18446744073709551616\n", "AMQA000001: LAST_SEQUENCE_NUMBER"},
	}
	for _, test := range tests {
		if receivers, err := parseReceiverTable(t, test.body); err == nil || !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s: got %+v, %v; want error %q", test.name, receivers, err, test.wantErr)
		}
	}
	_, err := parseReceiverTable(t, "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,STATUS\n")
	var missing *mq.MissingColumnsError
	if !errors.As(err, &missing) || err.Error() != "the response has no column ATTACH_TIMESTAMP" {
		t.Error(err)
	}
}

// The status SAVED or FREED is trusted only if the receiver was saved after it was
// detached. An invalid save time or storage pool number is not an error.
func TestReadSavedAndPool(t *testing.T) {
	tests := []struct {
		row   string // status, detach time, save time and storage pool number
		saved string // this and the following fields are the expected results
		pool  int
		state recovery.State
		doubt string // why the status is not trusted
	}{
		{"SAVED,2026-05-27-12.20.00,2026-05-27-23.00.00.500000,1", "2026-05-27 23:00:00.500", 1, recovery.Saved, ""},
		{"FREED,2026-05-27-12.20.00,2026-05-27-12.20.01,33", "2026-05-27 12:20:01", 33, recovery.Freed, ""},
		{"SAVED,2026-05-27-12.20.00,2026-05-27-12.20.00.900000,1", "2026-05-27 12:20:00.900", 1, recovery.Online, "SAVED at 2026-05-27 12:20:00.900, not after it was detached at 2026-05-27 12:20:00"},
		{"FREED,2026-05-27-12.20.00,,1", "", 1, recovery.Partial, "FREED without a save time"},
		{"SAVED,,2026-05-27-23.00.00,1", "2026-05-27 23:00:00", 1, recovery.Online, "SAVED at 2026-05-27 23:00:00, but its detach time is unknown"},
		{"SAVED,2026-05-27-12.20.00,03/12/24,1", "", 1, recovery.Online, `SAVED with the invalid save time "03/12/24"`},
		{"ONLINE,2026-05-27-12.20.00,03/12/24,0", "", 0, recovery.Online, ""},
		{"ONLINE,2026-05-27-12.20.00,2026-05-27-11.00.00,256", "2026-05-27 11:00:00", 0, recovery.Online, ""}, // saved while it was attached
		{"ATTACHED,,0000000000000,IASP1", "", 0, recovery.Current, ""},
	}
	for _, test := range tests {
		receivers, err := parseReceiverTable(t, "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,ATTACH_TIMESTAMP,STATUS,DETACH_TIMESTAMP,SAVE_TIMESTAMP,JOURNAL_RECEIVER_ASP_NUMBER\nLIBA,AMQA000001,1260527101500,"+test.row+"\n")
		if err != nil {
			t.Errorf("%s: %v", test.row, err)
			continue
		}
		if r := receivers[0]; r.Saved.String() != test.saved || r.ASP != test.pool || r.State != test.state || r.SaveDoubt != test.doubt {
			t.Errorf("%s: got %+v; want saved %q, pool %d, state %s, doubt %q", test.row, r, test.saved, test.pool, test.state, test.doubt)
		}
	}
}

// A receiver that was never attached has no attach time.
func TestReadEmptyReceiver(t *testing.T) {
	receivers, err := parseReceiverTable(t, minimalHeader+"\nLIBA,AMQA000011,EMPTY,\n")
	if err != nil || len(receivers) != 1 || !receivers[0].Attach.IsZero() {
		t.Errorf("got %+v, %v; want one receiver without an attach time", receivers, err)
	}
}

// A receiver list is accepted as complete only if the journal reports a count, or the
// receivers have links to their previous and next ones. Without links, each detach time
// must match the next attach time.
//
// The cases edit the responses of two fake systems with the receivers AMQA000006 to
// AMQA000010: fullSystem has links, and minimalSystem does not. Deletion must be blocked
// unless a case has deletes; defaultDeletes is the two oldest receivers.
//
// The finding recovery-point-uncertain is incidental: minimalSystem reports its recovery
// point as a time, without a receiver name. The numeric statuses are 1 for ATTACHED and 3
// for SAVED.
func TestListCompleteness(t *testing.T) {
	// The journal's row ends in ",5,0": five receivers and no remote journals.
	noCount := minimalSystem().edited(t, "journal", ",NUMBER_JOURNAL_RECEIVERS", "").edited(t, "journal", ",5,0", ",0")
	withDetachTimes := minimalSystem().with("receivers", "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,STATUS,ATTACH_TIMESTAMP,DETACH_TIMESTAMP\n"+
		"LIBA,AMQA000006,3,1260527101500,1260527122000\n"+
		"LIBA,AMQA000007,3,1260527122000,1260527135900\n"+
		"LIBA,AMQA000008,3,1260527135900,1260527150000\n"+
		"LIBA,AMQA000009,3,1260527150000,1260527171200\n"+
		"LIBA,AMQA000010,1,1260527171200,\n")
	// The clock went back at the end of daylight saving time. The true order of the
	// receivers is 09, 10, 11 (attached at 02:50 daylight saving time), 12 (02:10
	// standard time), 13, but the list has 12 before 11. The user space holds the
	// recovery point.
	sortedByAttachTime := minimalSystem().with("user space", "AMQA000011LIBA      20261025025500000\n").with("receivers", "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,STATUS,ATTACH_TIMESTAMP\n"+
		"LIBA,AMQA000009,3,1261025003000\nLIBA,AMQA000010,3,1261025013000\nLIBA,AMQA000012,3,1261025021000\nLIBA,AMQA000011,3,1261025025000\nLIBA,AMQA000013,1,1261025050000\n")
	// omitting returns a system that does not list the named receiver, and whose journal
	// reports count receivers instead of 5.
	omitting := func(name, count string) *fakeSystem {
		var kept []string
		for _, line := range strings.SplitAfter(withDetachTimes.responses["receivers"], "\n") {
			if !strings.Contains(line, name) {
				kept = append(kept, line)
			}
		}
		return withDetachTimes.with("receivers", strings.Join(kept, "")).edited(t, "journal", ",5,", ","+count+",")
	}
	runCases(t, []journalCase{
		{name: "neither count nor links", system: noCount, findings: "recovery-point-uncertain list-incomplete"},
		{name: "links, no count", system: fullSystem().edited(t, "journal", "NUMBER_JOURNAL_RECEIVERS", "OTHER"), deletes: defaultDeletes},
		{name: "matching detach and attach times", system: withDetachTimes, deletes: defaultDeletes, findings: "recovery-point-uncertain"},
		{name: "a needed receiver omitted", system: omitting("AMQA000009", "4"), findings: "recovery-point-uncertain segment-order-unknown"},
		{name: "an unneeded receiver omitted", system: omitting("AMQA000007", "4"), findings: "recovery-point-uncertain segment-order-unknown"},
		{name: "a receiver omitted but counted", system: omitting("AMQA000009", "5"), findings: "recovery-point-uncertain segment-order-unknown list-incomplete"},
		{name: "sorted by attach times, after the clock went back", system: sortedByAttachTime, findings: "segment-order-unknown"},
		{name: "one detach time is blank", system: withDetachTimes.edited(t, "receivers", "1260527122000,1260527135900", "1260527122000,"), findings: "recovery-point-uncertain segment-order-unknown"},
	})
}

// The status SAVED is trusted only if the receiver was saved in a later second than it
// was detached. Otherwise it must be archived before it is deleted.
func TestSaveTimes(t *testing.T) {
	// withSaveTimes returns a system with an empty store whose first receivers have the
	// given save times. The others were saved long after their detach. The first
	// receiver, 006, was detached at 12:20:00.
	withSaveTimes := func(times ...string) *fakeSystem {
		s := fullSystem().with("store", "")
		lines := strings.Split(s.responses["receivers"], "\n")
		lines[0] += ",SAVE_TIMESTAMP"
		for i := 1; i < len(lines)-1; i++ {
			saveTime := "2026-05-27-23.00.00.000000"
			if i <= len(times) {
				saveTime = times[i-1]
			}
			lines[i] += "," + saveTime
		}
		return s.with("receivers", strings.Join(lines, "\n"))
	}
	archivesFirst := "006 archive+delete, 007 delete"
	runCases(t, []journalCase{
		{name: "saved after the detach", system: withSaveTimes(), deletes: defaultDeletes},
		{name: "saved one second after the detach", system: withSaveTimes("2026-05-27-12.20.01.000000"), deletes: defaultDeletes},
		{name: "saved in the same second as the detach", system: withSaveTimes("2026-05-27-12.20.00.900000"), deletes: archivesFirst, findings: "not-saved"},
		{name: "saved before the detach", system: withSaveTimes("2026-05-27-12.19.59.000000"), deletes: archivesFirst, findings: "not-saved"},
		{name: "no save time", system: withSaveTimes(""), deletes: archivesFirst, findings: "not-saved"},
		{name: "invalid save time", system: withSaveTimes("yesterday"), deletes: archivesFirst, findings: "not-saved"},
		{name: "no detach time", system: withSaveTimes().edited(t, "receivers", "2026-05-27-12.20.00.000000,AMQA000005", ",AMQA000005"), deletes: archivesFirst, findings: "not-saved"},
		{name: "freed without a save time", system: withSaveTimes("").edited(t, "receivers", "SAVED,100412,1,500", "FREED,100412,1,500"), deletes: archivesFirst, findings: "not-saved"},
	})
}

// A save at 02:50 summer time is before a detach at 02:10 winter time, so it lacks entries.
func TestSaveInRepeatedHour(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for row, want := range map[string]recovery.State{
		"SAVED,2026-10-25-02.10.00,2026-10-25-02.50.00": recovery.Online,
		"SAVED,2026-10-25-02.10.00,2026-10-25-03.00.00": recovery.Saved,
		"SAVED,2026-10-24-02.10.00,2026-10-24-02.50.00": recovery.Saved,
		"FREED,2026-10-25-02.50.00,2026-10-25-02.10.00": recovery.Freed,
	} {
		table, err := mq.ReadTable([]byte(minimalHeader + ",DETACH_TIMESTAMP,SAVE_TIMESTAMP\nLIBA,AMQA000001," + strings.Replace(row, ",", ",1260527101500,", 1) + "\n"))
		if err != nil {
			t.Fatal(err)
		}
		receivers, err := readReceivers(table, wallClock{berlin}, "QM1", "LIBA", "AMQAJRN")
		if err != nil || receivers[0].State != want {
			t.Errorf("%s: got %+v, %v; want %s", row, receivers, err, want)
		}
	}
}
