package ibmi

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

const manifestHeader = "STORE,QUEUE_MANAGER,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,BYTES,SHA256,VERIFIED\n"

// manifestRow returns one row of a store's response, which describes one archived copy.
// In the spec "005 08.00 10.15 NO", the copy is of receiver AMQA000005, which was
// attached at 08:00 and detached at 10:15 ("-" if it was not), and the copy is not
// verified. The last field is optional and defaults to YES.
func manifestRow(spec string) string {
	fields := strings.Fields(spec)
	timestamp := func(clock string) string {
		if clock == "-" {
			return ""
		}
		return "2026-05-27-" + clock + ".00.000000"
	}
	sequenceRange := "1,2"
	switch fields[0] { // use the first and last sequence numbers that these receivers have in fullSystem
	case "007":
		sequenceRange = "501,900"
	case "008":
		sequenceRange = "901,1200"
	}
	verified := "YES"
	if len(fields) > 3 {
		verified = fields[3]
	}
	return "vault,QM1,LIBA,AMQA000" + fields[0] + "," + timestamp(fields[1]) + "," + timestamp(fields[2]) + "," + sequenceRange + ",1000,6f1e," + verified + "\n"
}

// withCopies sets the store's manifests; see manifestRow for the specs.
func withCopies(s *fakeSystem, specs ...string) *fakeSystem {
	body := manifestHeader
	for _, spec := range specs {
		body += manifestRow(spec)
	}
	return s.with("store", body)
}

// withoutReceivers returns fullSystem without the given receivers, such as "008". The
// number of receivers that the journal reports, the 5 in "MAXOPT2,5,1", is reduced to
// match.
func withoutReceivers(t *testing.T, names ...string) *fakeSystem {
	s := fullSystem()
	for _, name := range names {
		s = s.edited(t, "receivers", receiverRow(t, name), "")
	}
	return s.edited(t, "journal", "MAXOPT2,5,1", "MAXOPT2,"+string(rune('5'-len(names)))+",1")
}

// deletedMediaPoint returns a system whose media recovery point, the oldest journal entry
// that media recovery needs, is at 09:30, in a receiver that is not on the system. MQ
// reports asterisks instead of that receiver's name.
func deletedMediaPoint() *fakeSystem {
	return archivedSystem().without("holds").with("user space", "**********LIBA      20260527093000000").without("status").
		with("messages", "MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TOKENS\nAMQ7460,2026-05-27-17.30.00.100000,AMQA000009LIBA\n")
}

// Required receivers that are no longer on the system must be matched with their copies
// in the store.
//
// fullSystem has the receivers 006 to 010, and 006 was attached at 10:15. Receiver 008
// was attached from 13:59 to 15:00 and holds the media recovery point, at 14:05. A break
// is a place where receivers are missing between two that are on the system. MQ reports
// asterisks instead of the name of a deleted receiver.
//
// See manifestRow for the notation of the copies. In a timeline, "[005]" is a receiver
// that is not on the system, and "[***]" is one whose name is unknown. A case without a
// "deletes" field expects that nothing is deleted.
func TestArchivedReceivers(t *testing.T) {
	fastStartup := recovery.FastStartup
	archiveAll := "006 archive+delete, 007 archive+delete, 008 archive+delete"
	runCases(t, []journalCase{
		{name: "needed and archived", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "005 08.00 10.15"), deletes: archiveAll, timeline: "[005] 006 007 008 009 010"},
		{name: "attached and detached in one second", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "004 08.00 10.15", "005 10.15 10.15"), deletes: archiveAll, timeline: "[004] [005] 006 007 008 009 010"},
		{name: "an earlier run named the receiver; the recovery point is at the second when it was attached", strategy: fastStartup, deletes: archiveAll, timeline: "[004] [005] 006 007 008 009 010",
			system: withCopies(archivedSystem().without("holds"), "004 08.00 09.00", "005 09.00 10.15").with("history",
				"AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T20:00:00Z,media,LIBA,AMQA000005,2026-05-27 09:00:00\n")},
		{name: "the recovery point in a deleted receiver is older than an earlier run saw", strategy: fastStartup, timeline: "[004] [005] 006 007 008 009 010", findings: "recovery-point-went-back",
			system: withCopies(archivedSystem().without("holds"), "004 08.00 09.00", "005 09.00 10.15").with("history",
				"AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T20:00:00Z,media,LIBA,AMQA000005,2026-05-27 09:40:00\n")},
		{name: "needed and archived, conservative", system: withCopies(deletedMediaPoint(), "005 08.00 10.15"), timeline: "[005] 006 007 008 009 010"},
		{name: "needed and in no store", strategy: fastStartup, system: withCopies(deletedMediaPoint()), timeline: "[***] 006 007 008 009 010"},
		{name: "the store is empty", strategy: fastStartup, system: deletedMediaPoint().with("store", ""), timeline: "[***] 006 007 008 009 010"},
		{name: "not verified", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "005 08.00 10.15 NO"), timeline: "[005] 006 007 008 009 010", findings: "copy-damaged"},
		{name: "VERIFIED is 1 instead of YES", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "005 08.00 10.15 1"), deletes: archiveAll},
		{name: "no detach time, so possibly incomplete", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "005 08.00 -"), timeline: "[***] 006 007 008 009 010"},
		{name: "a gap before the receivers on the system", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "004 08.00 09.50"), timeline: "[004] [005] 006 007 008 009 010"},
		{name: "a gap between two copies", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "004 08.00 09.50", "005 09.55 10.15"), timeline: "[***] [005] 006 007 008 009 010"},
		{name: "a wide gap between two copies", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "003 08.00 09.00", "005 09.55 10.15"), timeline: "[004] [005] 006 007 008 009 010"},
		{name: "a gap before the needed range", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "003 05.00 06.00", "005 08.00 10.15"), deletes: archiveAll, timeline: "[005] 006 007 008 009 010"},
		{name: "two adjacent copies", strategy: fastStartup, system: withCopies(deletedMediaPoint(), "005 09.40 10.15", "004 08.00 09.40"), deletes: archiveAll, timeline: "[004] [005] 006 007 008 009 010"},
		{name: "copy of another queue manager", strategy: fastStartup, system: deletedMediaPoint().with("store", strings.ReplaceAll(withCopies(fullSystem(), "005 08.00 10.15").responses["store"], "QM1", "QM2")), timeline: "[***] 006 007 008 009 010"},
		{name: "no queue manager named", strategy: fastStartup, system: deletedMediaPoint().with("store", strings.ReplaceAll(withCopies(fullSystem(), "005 08.00 10.15").responses["store"], "QM1", "")), findings: "response-invalid"},
		{name: "copy without a store name", strategy: fastStartup, system: deletedMediaPoint().with("store", strings.ReplaceAll(withCopies(fullSystem(), "005 08.00 10.15").responses["store"], "vault", "")), findings: "response-invalid"},
		{name: "copy from another library", strategy: fastStartup, system: deletedMediaPoint().with("store", strings.ReplaceAll(withCopies(fullSystem(), "005 08.00 10.15").responses["store"], "LIBA", "LIBZ")), timeline: "[***] 006 007 008 009 010"},
		{name: "copy whose name has another prefix", strategy: fastStartup, system: deletedMediaPoint().with("store", strings.ReplaceAll(withCopies(fullSystem(), "005 08.00 10.15").responses["store"], "AMQA000005", "ZZZ")), timeline: "[***] 006 007 008 009 010"},
		{name: "copy is not the predecessor that the system names", strategy: fastStartup, system: deletedMediaPoint().with("store", strings.ReplaceAll(withCopies(fullSystem(), "005 08.00 10.15").responses["store"], "AMQA000005", "AMQA000003")), timeline: "[***] 006 007 008 009 010"},

		{name: "on the system and copied", strategy: fastStartup, system: withCopies(fullSystem(), "008 13.59 15.00"), deletes: "006 delete, 007 delete, 008 delete"},
		{name: "same name, different attach time", strategy: fastStartup, system: withCopies(fullSystem(), "008 03.59 15.00"), deletes: "006 delete, 007 delete, 008 archive+delete"},
		{name: "copied before it was detached", strategy: fastStartup, system: withCopies(fullSystem(), "008 13.59 14.30"), deletes: "006 delete, 007 delete, 008 archive+delete"},
		{name: "copied while it was attached", strategy: fastStartup, system: withCopies(fullSystem(), "008 13.59 -"), deletes: "006 delete, 007 delete, 008 archive+delete"},
		{name: "the copy has other sequence numbers", strategy: fastStartup, system: fullSystem().with("store", strings.ReplaceAll(withCopies(fullSystem(), "008 13.59 15.00").responses["store"], "901,1200", "901,1199")), deletes: "006 delete, 007 delete, 008 archive+delete"},
		{name: "two copies, one of another receiver", strategy: fastStartup, system: withCopies(fullSystem(), "008 13.59 16.00", "008 13.59 15.00"), deletes: "006 delete, 007 delete, 008 delete"},
		{name: "two copies that match equally", strategy: fastStartup, system: withCopies(fullSystem(), "008 03.59 15.00", "008 13.59 15.00"), deletes: "006 delete, 007 delete, 008 archive+delete", findings: "copy-ignored"},

		{name: "a break that the store fills", strategy: fastStartup, system: withCopies(withoutReceivers(t, "008"), "008 13.59 15.00"), deletes: defaultDeletes, findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "a break that the store fills in part", strategy: fastStartup, system: withCopies(withoutReceivers(t, "008"), "008 13.59 14.30"), findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "a break that the store fills from just before the recovery point", strategy: fastStartup, system: withCopies(withoutReceivers(t, "008"), "008 14.02 15.00"), findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "a break that the store fills from after the recovery point", strategy: fastStartup, system: withCopies(withoutReceivers(t, "008"), "008 14.10 15.00"), findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "a break of two receivers", strategy: fastStartup, system: withCopies(withoutReceivers(t, "007", "008"), "008 13.59 15.00", "007 12.20 13.59"), deletes: "006 delete", findings: "log-gap", timeline: "006 [007] [008] 009 010"},
		{name: "same name, but does not fill the break", strategy: fastStartup, system: withCopies(withoutReceivers(t, "008"), "008 03.59 05.00"),
			findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "copy with matching times but another name", strategy: fastStartup, system: withoutReceivers(t, "008").with("store", strings.ReplaceAll(withCopies(fullSystem(), "008 13.59 15.00").responses["store"], "AMQA000008", "AMQA000003")), findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "no store", strategy: fastStartup, system: withoutReceivers(t, "008").with("store", ""), findings: "log-gap", timeline: "006 007 [008] 009 010"},

		{name: "the manifest has an invalid time", strategy: fastStartup, system: fullSystem().edited(t, "store", "08.00.00", "28.00.00"), findings: "response-invalid response-invalid"},
		{name: "the manifest has an invalid size", strategy: fastStartup, system: fullSystem().edited(t, "store", "102821888", "much"), findings: "response-invalid response-invalid response-invalid"},
		{name: "the manifest has an invalid name", strategy: fastStartup, system: fullSystem().edited(t, "store", "AMQA000004", "**********"), findings: "response-invalid"},
		{name: "a column is missing", strategy: fastStartup, system: fullSystem().edited(t, "store", "VERIFIED", "CHECKED"), findings: "response-invalid"},
	})
}

// A copy that has a receiver's name but other times is of another receiver, and must not
// count.
func TestUnrelatedCopiesIgnored(t *testing.T) {
	state := withCopies(withoutReceivers(t, "008"), "008 03.59 05.00", "006 10.15 12.20", "007 01.00 02.00").read(t)
	for _, c := range state.Inventory.Copies {
		if c.Segment.Name == "AMQA000007" {
			t.Errorf("got a copy of another receiver with the same name: %+v", c)
		}
	}
	lost := false
	for _, v := range recovery.Decide([]recovery.Inventory{state.Inventory}, recovery.RetentionRule{Strategy: recovery.Aggressive}).Managers[0].Verdicts {
		lost = lost || v.Kind == recovery.Lost
	}
	if !lost {
		t.Errorf("the break is treated as archived: %+v", state.Inventory.Copies)
	}
}

// withNumberedCopies is like withCopies, but the specs also have sequence numbers. "008
// 13.59 15.00 901 1200" is a copy of AMQA000008, which was attached at 13:59, was
// detached at 15:00, and holds the journal entries 901 to 1200. A final "NO" means that
// the copy is not verified.
func withNumberedCopies(s *fakeSystem, specs ...string) *fakeSystem {
	body := manifestHeader
	for _, spec := range specs {
		fields := append(strings.Fields(spec), "YES")
		body += "vault,QM1,LIBA,AMQA000" + fields[0] + ",2026-05-27-" + fields[1] + ".00.000000,2026-05-27-" + fields[2] + ".00.000000," + fields[3] + "," + fields[4] + ",1000,6f1e," + fields[5] + "\n"
	}
	return s.with("store", body)
}

// After a restore to an older state, the store has copies from two incarnations of the
// journal: its history before and after the restore. They reuse receiver names, and two
// of the receivers also have the same attach time. Each case name starts with the state
// of the receiver whose copies are in question.
func TestCopiesOfTwoIncarnations(t *testing.T) {
	// Receiver 006 starts at sequence number 301, which leaves room for the older copies.
	mediaDeleted := func() *fakeSystem { return deletedMediaPoint().edited(t, "receivers", ",1,500,", ",301,500,") }
	runCases(t, []journalCase{
		{name: "on the system, and the copy is of the other incarnation", strategy: recovery.Aggressive, system: withNumberedCopies(fullSystem(), "008 13.59 14.40 901 1100"),
			deletes: "006 delete, 007 delete, 008 archive+delete, 009 archive+delete"},
		{name: "on the system, with both copies", strategy: recovery.Aggressive, system: withNumberedCopies(fullSystem(), "008 13.59 14.40 901 1100", "008 13.59 15.00 901 1200"),
			deletes: "006 delete, 007 delete, 008 delete, 009 archive+delete"},
		{name: "on the system, and only the sequence numbers differ", strategy: recovery.Aggressive, system: withNumberedCopies(fullSystem(), "008 13.59 15.00 901 1300"),
			deletes: "006 delete, 007 delete, 008 archive+delete, 009 archive+delete"},
		{name: "attached, but detached in the other incarnation", strategy: recovery.Aggressive, system: withNumberedCopies(fullSystem(), "010 17.12 18.00 2001 2400"),
			deletes: "006 delete, 007 delete, 008 archive+delete, 009 archive+delete"},
		{name: "deleted, with both copies", strategy: recovery.FastStartup,
			system:  withNumberedCopies(mediaDeleted(), "004 08.00 09.00 101 200", "005 09.00 10.15 201 300", "005 09.00 11.00 201 300"),
			deletes: "006 archive+delete, 007 archive+delete, 008 archive+delete", timeline: "[005] 006 007 008 009 010"},
		{name: "deleted, and the copy is of the other incarnation", strategy: recovery.FastStartup,
			system: withNumberedCopies(mediaDeleted(), "004 08.00 09.00 101 200", "005 09.00 11.00 201 300"), timeline: "[005] 006 007 008 009 010"},
		{name: "deleted, and the numbers are those of the other incarnation", strategy: recovery.FastStartup,
			system: withNumberedCopies(mediaDeleted(), "004 08.00 09.00 101 200", "005 09.00 10.15 201 290"), timeline: "[005] 006 007 008 009 010"},
		{name: "deleted, and two copies match equally", strategy: recovery.FastStartup,
			system: withNumberedCopies(mediaDeleted(), "005 09.00 10.15 201 300", "005 08.40 10.15 191 300"), timeline: "[***] 006 007 008 009 010"},
		{name: "deleted, queue manager re-created", strategy: recovery.FastStartup,
			system:  withNumberedCopies(mediaDeleted(), "004 01.00 02.00 301 400", "005 02.00 03.00 401 500", "005 09.00 10.15 201 300"),
			deletes: "006 archive+delete, 007 archive+delete, 008 archive+delete", timeline: "[005] 006 007 008 009 010"},
		{name: "in a break, with both copies", strategy: recovery.FastStartup, system: withNumberedCopies(withoutReceivers(t, "008"), "008 13.59 14.40 901 1200", "008 13.59 15.00 901 1200"),
			deletes: defaultDeletes, findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "in a break, and the copy is of the other incarnation", strategy: recovery.FastStartup, system: withNumberedCopies(withoutReceivers(t, "008"), "008 13.59 14.40 901 1200"),
			findings: "log-gap", timeline: "006 007 [008] 009 010"},
		{name: "a break over which the clock went back", strategy: recovery.FastStartup, findings: "log-gap recovery-point-uncertain", deletes: "006 delete", timeline: "006 [007] [008] 009 010",
			system: withNumberedCopies(withoutReceivers(t, "007", "008"), "007 12.20 23.50 501 900", "008 23.50 15.00 901 1200")},
		{name: "two in a break, one lost", strategy: recovery.FastStartup, findings: "log-gap", timeline: "006 [007] [008] 009 010",
			system: withNumberedCopies(withoutReceivers(t, "007", "008"), "007 12.20 13.59 501 900")},
		{name: "a damaged copy names the lost receiver", strategy: recovery.FastStartup,
			system: withNumberedCopies(mediaDeleted(), "005 09.00 10.15 201 300 NO"), findings: "copy-damaged", timeline: "[005] 006 007 008 009 010"},
		{name: "one copy damaged, one intact", strategy: recovery.FastStartup,
			system: withNumberedCopies(mediaDeleted(), "005 09.00 10.15 201 300 NO", "005 09.00 10.15 201 300"), findings: "copy-damaged", timeline: "[005] 006 007 008 009 010",
			deletes: "006 archive+delete, 007 archive+delete, 008 archive+delete"},
	})
}

// If the only copy of a needed, deleted receiver is damaged, the finding about the lost
// receiver must still give its name.
func TestLostReceiverNamedByDamagedCopy(t *testing.T) {
	s := withNumberedCopies(deletedMediaPoint().edited(t, "receivers", ",1,500,", ",301,500,"), "005 09.00 10.15 201 300 NO")
	decision := recovery.Decide([]recovery.Inventory{s.read(t).Inventory}, recovery.RetentionRule{Strategy: recovery.FastStartup})
	text := ""
	for _, f := range decision.Findings {
		if f.Code == finding.SegmentMissing {
			text = f.Message
		}
	}
	if !strings.Contains(text, "LIBA/AMQA000005 is needed") {
		t.Errorf("got %q, want a finding that AMQA000005 is lost", text)
	}
}

// olderSlots must order the archived copies that precede the oldest receiver on the
// system (AMQA000004 here), even if the clock was changed. Each slot that it returns is
// one copy or one gap.
//
// The copy "1 01.00 02.00 1 10" is of AMQA000001, which was attached at 01:00, was
// detached at 02:00, and holds the journal sequence numbers 1 to 10.
func TestOlderSlots(t *testing.T) {
	tests := []struct {
		name   string
		oldest string   // the oldest receiver on the system: attach time, detach time or "-", first sequence number
		copies []string // last digit of the name, attach time, detach time, first and last sequence number
		// last digit of each slot's name, or *** for a gap
		want string
	}{
		{"in order", "03.00 - 31", []string{"1 01.00 02.00 1 10", "2 02.00 02.30 11 20", "3 02.30 03.00 21 30"}, "1 2 3"},
		{"a gap", "03.00 - 31", []string{"1 01.00 02.00 1 10", "3 02.30 03.00 21 30"}, "1 *** 3"},
		{"a gap before the oldest receiver on the system", "03.00 - 31", []string{"1 01.00 02.00 1 10", "2 02.00 02.30 11 20"}, "1 2 ***"},
		{"summer time ends", "02.10 - 31", []string{"1 01.00 02.30 1 10", "2 02.30 02.50 11 20", "3 02.50 02.10 21 30"}, "1 2 3"},
		{"summer time ends, and a gap", "02.10 - 31", []string{"1 01.00 02.00 1 10", "3 02.50 02.10 21 30"}, "1 *** 3"},
		{"several receivers were attached in one second", "03.00 - 31", []string{"1 01.00 03.00 1 10", "2 03.00 03.00 11 20", "3 03.00 03.00 21 30"}, "1 2 3"},
		{"the oldest receiver on the system was attached in that second too", "03.00 03.00 31", []string{"1 01.00 03.00 1 10", "2 03.00 03.00 11 20", "3 03.00 03.00 21 30", "5 03.00 03.00 41 50"}, "1 2 3"},
		{"numbers are not known", "03.00 - 0", []string{"1 01.00 03.00 0 0", "2 03.00 03.00 0 0", "3 03.00 03.00 0 0"}, "1 2 3"},
		{"names wrap", "03.00 - 31", []string{"1 01.00 03.00 1 10", "9 03.00 03.00 11 20", "0 03.00 03.00 21 30"}, "1 9 0"},
		{"sequence numbers restart", "03.00 - 1", []string{"2 01.00 02.00 1 10", "3 02.00 03.00 11 20"}, "2 3"},
		{"time matches, name does not", "03.00 - 1", []string{"2 02.00 03.00 11 20"}, ""},
		{"sequence numbers restart between copies", "03.00 - 11", []string{"1 01.00 02.00 90 99", "2 02.00 03.00 1 10"}, "1 2"},
		{"sequence numbers do not match", "03.00 - 11", []string{"1 01.00 02.00 1 10", "2 02.00 03.00 50 60"}, ""},
		{"the copy is newer than the oldest receiver on the system", "03.00 04.00 31", []string{"5 04.00 05.00 41 50"}, ""},
		{"no copies", "03.00 - 31", nil, ""},
	}
	timestamp := func(clock string) string {
		if clock == "-" {
			return ""
		}
		return "2026-10-25-" + clock + ".00.000000"
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fields := strings.Fields(test.oldest)
			oldest := Receiver{
				ID:     recovery.SegmentID{Library: "LIB", Name: "AMQA000004"},
				Attach: mq.TimestampOrZero(timestamp(fields[0])),
				Detach: mq.TimestampOrZero(timestamp(fields[1])),
				First:  observe.KeyOf(recovery.Copy{From: fields[2]}).First,
			}
			var copies []recovery.Copy
			for _, text := range test.copies {
				fields := strings.Fields(text)
				copies = append(copies, recovery.Copy{
					Segment:  recovery.SegmentID{Library: "LIB", Name: "AMQA00000" + fields[0]},
					Opened:   timestamp(fields[1]),
					Closed:   timestamp(fields[2]),
					From:     fields[3],
					To:       fields[4],
					Verified: true,
				})
			}
			jr := &journalReader{
				Copies: copies, Inventory: new(recovery.Inventory),
				chain:  receiverChain{receivers: []Receiver{oldest}},
				listed: map[recovery.SegmentID]Receiver{oldest.ID: oldest},
			}
			jr.indexArchive()
			var got []string
			for _, s := range jr.olderSlots([]slot{{start: oldest.Attach, end: oldest.Detach, present: true}}) {
				name := "***" // a gap
				if s.archived != nil {
					name = strings.TrimPrefix(s.segment.ID.Name, "AMQA00000")
				}
				got = append(got, name)
			}
			if text := strings.Join(got, " "); text != test.want {
				t.Errorf("%q, want %q", text, test.want)
			}
		})
	}
}

func TestCopyMustJoinBothNeighbours(t *testing.T) {
	for spec, want := range map[string]int{
		"008 13.59 15.00 901 1200": 1,
		"008 13.59 15.00 902 1200": 0,
		"008 13.59 15.00 901 1199": 0,
		"008 14.00 15.00 901 1200": 0,
		"008 13.59 14.59 901 1200": 0,
	} {
		inventory := withNumberedCopies(withoutReceivers(t, "008"), spec).read(t).Inventory
		if len(inventory.Copies) != want {
			t.Errorf("%s: got the copies %v", spec, inventory.Copies)
		}
	}
}
