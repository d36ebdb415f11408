package ibmi

import (
	"testing"
	"time"
)

// A hold is an operator's request to keep journal receivers. One that names a receiver
// keeps it and all later ones. One that names none, or an unknown one, keeps all.
//
// The cases add holds to fullSystem, a fake IBM i system on which the current time is
// 2026-05-28T00:00:00Z. Its receivers, in library LIBA, are AMQA000006 to AMQA000010,
// written 006 to 010 in the expected results. Without a hold, 006 and 007 are deleted
// (defaultDeletes). A case without a deletes field expects that nothing is deleted.
func TestHolds(t *testing.T) {
	// A case's points field lists everything that requires receivers to be kept, each
	// with the oldest receiver that it needs: first MQ's recovery points, then the holds.
	// "hold 007" is a hold that keeps 007 and all later receivers.
	//
	// The recovery points are the same in all cases. A restart needs the journal from 009
	// on, and media recovery from 008 on. MQ reports this in three places.
	const recoveryPoints = "published 008, " + // the object AMQJRNINF, which has only the older point
		"restart 009, media 008, " + // the messages AMQ7460 and AMQ7462
		"restart 009, media 008" // DISPLAY QMSTATUS

	// withHolds returns a system with these holds, one CSV row each. UNTIL is the expiry
	// time, if any, and SEGMENT is the name of a receiver.
	withHolds := func(rows string) *fakeSystem {
		return fullSystem().with("holds", "ID,UNTIL,LIBRARY,SEGMENT,REASON\n"+rows)
	}
	currentTimeUnknown := withHolds("7,2026-05-27T00:00:00Z,,,x\n")
	currentTimeUnknown.at = time.Time{} // the responses have no time

	runCases(t, []journalCase{
		{name: "a hold without a receiver name keeps all receivers", system: withHolds("7,,,,case 4711\n"), points: recoveryPoints + ", hold 006"},
		{name: "a hold on 007 leaves only 006 to delete", system: withHolds("7,,LIBA,AMQA000007,x\n"), deletes: "006 delete"},
		{name: "the library may be omitted", system: withHolds("7,,,AMQA000007,x\n"), deletes: "006 delete"},
		{name: "the name may be library/receiver in lower case", system: withHolds("7,,,liba/amqa000007,x\n"), deletes: "006 delete", points: recoveryPoints + ", hold 007"},
		{name: "a hold on a receiver of another library keeps all receivers", system: withHolds("7,,LIBB,AMQA000007,x\n"), findings: "on-hold"},
		{name: "a hold on an unknown receiver keeps all receivers", system: withHolds("7,,LIBA,AMQA000003,x\n"), findings: "on-hold"},
		{name: "a hold on *ALL instead of a name keeps all receivers", system: withHolds("7,,,*ALL,x\n"), findings: "on-hold"},
		{name: "a hold that expires in one second still applies", system: withHolds("7,2026-05-28T00:00:01Z,,,x\n")},
		{name: "a hold that expires now no longer applies", system: withHolds("7,2026-05-28T00:00:00Z,,,x\n"), deletes: defaultDeletes},
		{name: "of two holds, only the unexpired one applies", system: withHolds("7,2026-05-27T00:00:00Z,,,x\n8,2026-05-29T00:00:00Z,LIBA,AMQA000007,x\n"), deletes: "006 delete"},
		{name: "invalid expiry time", system: withHolds("7,tomorrow,LIBA,AMQA000009,x\n"), findings: "response-invalid"},
		{name: "expiry time without a UTC offset", system: withHolds("7,2026-05-27T00:00:00,LIBA,AMQA000009,x\n"), findings: "response-invalid"},
		{name: "a column is missing", system: fullSystem().with("holds", "ID,LIBRARY,SEGMENT,REASON\n"), findings: "response-invalid"},
		{name: "a hold does not expire if the current time is unknown", system: currentTimeUnknown},
	})
}
