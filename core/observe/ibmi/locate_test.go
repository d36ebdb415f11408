package ibmi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// withPoints returns fullSystem with other recovery points. A recovery point is the
// oldest journal entry that a restart, or a media recovery, needs. MQ reports these
// points in several places, and each argument is one of them. An empty argument omits it:
//   - userSpace is the object AMQJRNINF, which holds the older of the two recovery points
//     (called "published" in the cases);
//   - startup and media are the messages AMQ7460 and AMQ7462, which report the restart
//     and the media recovery point;
//   - reclog and medialog are the same two points as attributes of DISPLAY QMSTATUS.
//
// The first three are written as "003 050000": the last three digits of a receiver name,
// and the time of day of the point's journal entry. "***" stands for the asterisks that
// MQ reports for a deleted receiver. The last two have only the digits.
func withPoints(userSpace, startup, media, reclog, medialog string) *fakeSystem {
	tokens := func(spec string) string {
		name, clock, _ := strings.Cut(spec, " ")
		if name = "AMQA000" + name; name == "AMQA000***" {
			name = deletedName
		}
		return fmt.Sprintf("%-10s%-10s20260527%s000", name, "LIBA", clock)
	}
	s := fullSystem().with("user space", tokens(userSpace)).without("messages").without("history")
	if startup != "" {
		s = s.with("messages", messageHeader+"LIBA,QMQMMSG,AMQ7460,2026-05-27-17.30.00.100000,"+tokens(startup)+"\n"+
			"LIBA,QMQMMSG,AMQ7462,2026-05-27-17.30.00.200000,"+tokens(media)+"\n")
	}
	status := "QMNAME(QM1) STATUS(RUNNING)"
	for name, value := range map[string]string{"RECLOG": reclog, "MEDIALOG": medialog} {
		if value != "" {
			status += fmt.Sprintf(" %s(AMQA000%s)", name, value)
		}
	}
	return s.with("status", status).with("store", "")
}

// A recovery point may be in a receiver that is no longer on the system. Each such
// receiver must appear once in the timeline, ordered by the time of the journal entry or
// else by name. The timeline lists the receivers, oldest first; "[003]" is a missing one,
// and "[***]" a missing one whose name is unknown. The oldest receiver on the system is
// AMQA000006, which names AMQA000005 as its predecessor.
//
// The field points gives the receiver in which each point was located, in the order of
// the arguments of withPoints. "restart" and "media" therefore appear once for the
// messages and once more for DISPLAY QMSTATUS.
func TestMissingReceivers(t *testing.T) {
	runCases(t, []journalCase{
		{name: "two missing receivers, named by all sources", system: withPoints("003 050000", "005 090000", "003 050000", "005", "003"),
			findings: "log-gap log-gap", timeline: "[003] [005] 006 007 008 009 010", points: "published 003, restart 005, media 003, restart 005, media 003"},
		{name: "times take precedence over names", system: withPoints("004 050000", "002 090000", "004 050000", "002", "004"),
			findings: "log-gap log-gap", timeline: "[004] [002] [005] 006 007 008 009 010"},
		{name: "both points in one missing receiver", system: withPoints("005 083000", "005 090000", "005 083000", "005", "005"),
			findings: "log-gap", timeline: "[005] 006 007 008 009 010"},
		{name: "asterisks for a receiver that QMSTATUS names", system: withPoints("*** 050000", "005 090000", "*** 050000", "005", "003"),
			findings: "log-gap log-gap", timeline: "[003] [005] 006 007 008 009 010", points: "published 003, restart 005, media 003, restart 005, media 003"},
		{name: "asterisks and no name", system: withPoints("*** 050000", "005 090000", "*** 050000", "005", ""),
			findings: "log-gap", timeline: "[***] [005] 006 007 008 009 010", points: "published ***, restart 005, media ***, restart 005"},
		{name: "asterisks for both points form one gap", system: withPoints("*** 050000", "*** 090000", "*** 050000", "", ""),
			timeline: "[***] 006 007 008 009 010", points: "published ***, restart ***, media ***"},
		{name: "asterisks for an entry that an older message names", system: withPoints("*** 050000", "009 160000", "003 050000", "009", "003"),
			findings: "log-gap", timeline: "[003] [005] 006 007 008 009 010", points: "published 003, restart 009, media 003, restart 009, media 003"},
		{name: "names without times are ordered by number", system: withPoints("*** 050000", "", "", "004", "002"),
			findings: "log-gap log-gap", timeline: "[002] [004] [005] 006 007 008 009 010", points: "published 002, restart 004, media 002"},
		{name: "of two names without times, the predecessor of AMQA000006 is newer", system: withPoints("*** 050000", "", "", "005", "999"),
			findings: "log-gap log-gap", timeline: "[999] [005] 006 007 008 009 010", points: "published 999, restart 005, media 999"},
		{name: "only RECLOG has a name", system: withPoints("*** 050000", "", "", "004", ""),
			findings: "log-gap", timeline: "[***] [004] [005] 006 007 008 009 010"},
		{name: "QMSTATUS and the message name different receivers", system: withPoints("003 050000", "009 160000", "003 050000", "009", "004"),
			findings: "log-gap log-gap", timeline: "[003] [004] [005] 006 007 008 009 010"},
		{name: "an existing receiver is named with a time before all receivers", system: withPoints("008 010000", "009 160000", "008 010000", "009", "008"),
			findings: "recovery-point-uncertain recovery-point-uncertain", timeline: "[***] 006 007 008 009 010"},
	})
}

// For random recovery points in missing receivers, each receiver must appear once in the
// timeline, each point must be assigned to a slot (one element of the timeline), and
// points whose journal entry has a time must be in time order.
func TestMissingReceiversProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		jr := &journalReader{
			Target: testTarget, Inventory: new(recovery.Inventory),
			state:   JournalState{Journal: Journal{Library: "LIBA"}},
			archive: newArchiveIndex(nil, nil),
		}
		jr.chain.receivers = []Receiver{{ID: recovery.SegmentID{QueueManager: "QM1", Library: "LIBA", Name: "AMQA000006"}, Previous: recovery.SegmentID{QueueManager: "QM1", Library: "LIBA", Name: "AMQA000005"}}}
		for i := range rapid.IntRange(1, 7).Draw(t, "points") {
			point := recoveryPoint{kind: rapid.SampledFrom([]recovery.RangeKind{recovery.Published, recovery.Restart, recovery.Media}).Draw(t, "kind"), source: fmt.Sprint("source ", i)}
			if number := rapid.IntRange(1, 5).Draw(t, "number"); rapid.Bool().Draw(t, "named") {
				point.name = fmt.Sprintf("AMQA%06d", number)
				point.library = rapid.SampledFrom([]string{"", "LIBA"}).Draw(t, "library")
				if rapid.Bool().Draw(t, "timed") { // each receiver has its own hour
					point.entryTime = mq.Timestamp{Time: localTime("05:00:00").Add(time.Duration(number)*time.Hour + time.Duration(i)*time.Minute)}
				}
			} else {
				point.deleted, point.entryTime = true, mq.Timestamp{Time: localTime("05:00:00").Add(time.Duration(rapid.IntRange(60, 400).Draw(t, "minute")) * time.Minute)}
			}
			jr.points = append(jr.points, point)
		}
		slotOfPoint, timeline := jr.locatePoints(nil)
		inTimeline := map[string]bool{}
		for _, s := range timeline {
			if name := s.segment.ID.Name; name != deletedName && inTimeline[name] {
				t.Fatalf("%s appears twice: %+v", name, jr.points)
			} else {
				inTimeline[name] = true
			}
		}
		for i, point := range jr.points {
			if slotOfPoint[i] < 0 || slotOfPoint[i] >= len(timeline) || point.name != "" && timeline[slotOfPoint[i]].segment.ID.Name != point.name {
				t.Fatalf("%s is in slot %d of %+v", point, slotOfPoint[i], timeline)
			}
			for j, other := range jr.points {
				isPredecessor := timeline[slotOfPoint[i]].segment.ID.Name == "AMQA000005" || timeline[slotOfPoint[j]].segment.ID.Name == "AMQA000005" // AMQA000005 always directly precedes AMQA000006, whatever the times
				if !point.entryTime.IsZero() && point.entryTime.Before(other.entryTime.Time) && slotOfPoint[i] > slotOfPoint[j] && !isPredecessor {
					t.Fatalf("%s is in slot %d, %s in slot %d", point, slotOfPoint[i], other, slotOfPoint[j])
				}
			}
		}
	})
}

// A tie occurs when a recovery point's journal entry was written in the same second as a
// receiver was attached, so that it may be in the previous receiver. The required range
// then starts one receiver earlier. It must keep the name that MQ reported, or the
// recovery point would seem to have moved back since the last run.
func TestTieKeepsReportedName(t *testing.T) {
	s := withPoints("008 135900", "009 160000", "008 135900", "009", "").
		with("history", "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T20:00:00Z,media,LIBA,AMQA000008,\n").with("store", fullSystem().responses["store"])
	state := s.read(t)
	if findingCodes(state) != "recovery-point-uncertain recovery-point-uncertain" || !strings.Contains(state.Inventory.Findings[0].Message, "LIBA/AMQA000008 was attached in the same second as the entry, "+
		"2026-05-27 13:59:00, so the entry may be in LIBA/AMQA000007") {
		t.Errorf("findings: %v", state.Inventory.Findings)
	}
	for _, required := range state.Inventory.Required {
		if required.Kind != recovery.Restart && required.Name != "AMQA000008" {
			t.Errorf("required range has another name: %+v", required)
		}
	}
	verdicts := recovery.Decide([]recovery.Inventory{state.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative}).Managers[0].Verdicts
	if want := "needed by the media point in AMQA000008 (its entry may be in AMQA000007) and"; !strings.HasPrefix(verdicts[1].Explanation, want) {
		t.Errorf("verdicts: %v", verdicts)
	}
}

// A journal entry written in the second in which the oldest receiver on the system was
// attached may be in the previous receiver, which was deleted. The decision's Recoverability,
// its forecast of whether a recovery would succeed, must then show a missing segment.
func TestTieWithDeletedReceiver(t *testing.T) {
	s := fullSystem().with("user space", "          LIBA      20260527101500700\n").without("messages").without("history").with("status", "QMNAME(QM1) STATUS(RUNNING)\n").with("store", "")
	state := s.read(t)
	if !strings.Contains(findingCodes(state), "recovery-point-uncertain") {
		t.Errorf("findings: %v", state.Inventory.Findings)
	}
	recoverability := recovery.Decide([]recovery.Inventory{state.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative}).Managers[0].Recoverability
	if recoverability.Media.Missing == 0 {
		t.Errorf("recoverability shows no missing segment: %+v", recoverability)
	}
}
