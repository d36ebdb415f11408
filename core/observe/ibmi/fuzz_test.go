package ibmi

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// On IBM i, MQ reports a recovery point (the oldest journal entry that a recovery needs)
// in the user space (a data object) AMQJRNINF: 10 characters of receiver name, 10 of
// library, and the time of the journal entry as YYYYMMDDHHMMSSmmm. A name of asterisks
// means that the receiver was deleted.
//
// A point that parseUserSpace accepts must have a time and valid names, and no receiver
// name if the receiver was deleted.
func FuzzParseUserSpace(f *testing.F) {
	for _, body := range []string{"AMQA000008QMMP1     20030527140535123", "**********LIBA      20260401080000000\n", toEBCDIC("AMQA000008QMSATURN.Q20260527140535123"), "          LIBA      20260401080000000", ""} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		point, err := parseUserSpace(body)
		if err != nil {
			return
		}
		if point.entryTime.IsZero() || point.deleted && point.name != "" || point.name != "" && !isObjectName(point.name) || point.library != "" && !isObjectName(point.library) {
			t.Errorf("parseUserSpace(%q) accepted the invalid point %+v", body, point)
		}
	})
}

// MQ also reports recovery points in messages. A message has tokens (its raw data), a
// text and a second-level (help) text. A point that is parsed from them may be empty, but not
// if the text names a receiver. It has no name if the receiver was deleted, and a valid library.
func FuzzMessagePoint(f *testing.F) {
	f.Add("AMQA000008LIBA      20260527140535123", "journal information", "")
	f.Add("", "entry 2026-03-06 19.40.03, receiver AMQA000043 in QMPAYROLL", "")
	f.Add("**********LIBA      20260401080000000", "", "********** is gone")
	f.Add("1260527140535", "AMQA000008", "AMQA000009")
	f.Fuzz(func(t *testing.T, tokens, text, secondLevel string) {
		point, err := message{id: startupMessage, sent: localTime("12:00:00"), row: messageRow(tokens, text, secondLevel)}.point("LIBA")
		if err != nil {
			return
		}
		ignoresReceiver := point.isEmpty() && !point.deleted && len(receiversIn(text)) > 0
		if ignoresReceiver || point.deleted && point.name != "" || point.library != "" && !isObjectName(point.library) {
			t.Errorf("message %q, %q, %q gave the invalid point %+v", tokens, text, secondLevel, point)
		}
	})
}

// FuzzReadJournal replaces one response of a fake system with arbitrary bytes; keys names
// the responses. It checks that the attached receiver and receivers that are absent or
// have an unknown status are never deleted, that no receiver is deleted while an older
// one is kept, and that nothing is deleted despite a blocking finding.
func FuzzReadJournal(f *testing.F) {
	keys := []string{"ini", "journal", "receivers", "user space", "user space, second reading", "messages", "operator", "status", "remote", "store", "holds", "history"}
	for i, key := range keys {
		for _, s := range []*fakeSystem{fullSystem(), minimalSystem(), archivedSystem()} {
			f.Add(uint8(i), []byte(s.responses[key]))
		}
	}
	// In this seed, the operator's message queue has two messages about the journal.
	const operatorIndex = 6 // index of "operator" in keys
	f.Add(uint8(operatorIndex), []byte(operatorHeader+"QSYS,QSYSOPR,CPA7090,INQUIRY,2026-05-27-18.00.00,0A,,1/QMQM/X,AMQAJRN in LIBA. Reason code 1,AMQAJRN   LIBA\nQSYS,QSYSOPR,CPA7025,,2026-05-27-18.00.00,0B,0A,,,AMQA000009LIBA\n"))
	f.Fuzz(func(t *testing.T, keyIndex uint8, body []byte) {
		for name, s := range testSystems() {
			state := s.with(keys[int(keyIndex)%len(keys)], string(body)).read(t)
			blocked := slices.ContainsFunc(state.Inventory.Findings, func(f finding.Finding) bool { return f.BlocksDeletion })
			for _, strategy := range strategies {
				manager := recovery.Decide([]recovery.Inventory{state.Inventory}, recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.DeleteUnsaved}).Managers[0]
				olderKept := false
				for i, v := range manager.Verdicts {
					segment := manager.Inventory.Segments[i]
					if !v.Kind.Deletes() {
						olderKept = olderKept || segment.State != recovery.Absent && segment.State != recovery.Empty
						continue
					}
					if blocked || olderKept || segment.State == recovery.Current || segment.State == recovery.StateUnknown || segment.State == recovery.Absent {
						t.Errorf("%s, %s: %s is deleted, but is %s; findings %v", name, strategy, segment.ID, segment.State, state.Inventory.Findings)
					}
				}
			}
		}
	})
}
