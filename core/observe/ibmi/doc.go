// Package ibmi observes the journal of an IBM i queue manager.
//
// [ReadJournal] reads the receiver chain, the restart and media recovery points
// (AMQJRNINF, AMQ7460, AMQ7462, DISPLAY QMSTATUS), remote journals and operator messages,
// and returns an inventory for core/recovery. Missing or contradictory data becomes a
// finding that blocks deletion.
//
// The inventory is built from a timeline: the journal's receivers in order, oldest first.
// Each element, called a slot, holds a receiver that is on the system, one that is only
// in a store, or a gap, which stands for receivers that are in neither. Each recovery
// point is then located on the timeline. IBM i reports local times without a zone, so a
// time can fit several receivers; the oldest is always used.
//
// A "listed" receiver is on the system, and an "archived" receiver has a copy in a store.
// The listed receivers form the chain; a break is a place in it where receivers are
// missing.
package ibmi
