// The inventory is built from a timeline: the journal's receivers in order, oldest first.
// Each element, called a slot, holds a receiver that is on the system, one that is only
// in a store, or a gap. Each recovery point is then located on the timeline. IBM i
// reports local times without a zone, so a time can fit several receivers; the oldest is
// always used.
package ibmi
