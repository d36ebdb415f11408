package zossim

import "slices"

// Percentages of the structure in use. The thresholds are not configurable.
const (
	scmHighThreshold = 90 // above it, messages move to SCM
	scmLowThreshold  = 70 // below it, they move back
	scmPrefetchLimit = 75 // a prefetch stops here, so that not every get starts one
)

// SCMStatus describes the storage class memory of a structure.
//
// The coupling facility moves messages to storage class memory (SCM) when a structure is
// almost full. The simulation follows IBM's topic "How storage class memory works with
// IBM MQ for z/OS". A message in SCM stays on its queue, so backup and recovery treat it
// like any other.
//
// The offload rules see only the usage of the structure itself. With the default rules,
// bodies therefore go to an SMDS first, and SCM receives the small entries that remain.
type SCMStatus struct {
	MaxBytes int64 `json:"max_bytes"`
	Bytes    int64 `json:"bytes"`
	Entries  int64 `json:"entries"` // one per message
	Elements int64 `json:"elements"`
}

func (s *structure) scmStatus() SCMStatus {
	status := s.scm
	status.MaxBytes = s.group.Spec.SCMSize
	return status
}

// displaySCM prints the lines of D XCF,STRUCTURE for a structure with SCM. They follow
// the display in IBM's topic "Optimizing storage class memory usage".
func (s *structure) displaySCM() {
	g := s.group
	row := func(label string, used, total int64, unit string) {
		g.print("  %-21s %10d%-2s %10d%-2s %3d", label, used, unit, total, unit, used*100/max(total, 1))
	}
	g.print(" STORAGE CONFIGURATION     ALLOCATED      MAXIMUM   %%")
	row("STORAGE-CLASS MEMORY:", s.scm.Bytes>>10, g.Spec.SCMSize>>10, " K")
	g.print(" SPACE USAGE                IN-USE        TOTAL     %%")
	row("ENTRIES:", s.entries, s.maxEntries(), "")
	row("ELEMENTS:", s.elements, s.maxEntries()*elementsPerEntry, "")
	g.print(" SCMHIGHTHRESHOLD : %d", scmHighThreshold)
	g.print(" SCMLOWTHRESHOLD  : %d", scmLowThreshold)
}

// scmBytes returns the space of a message in SCM, where an entry is as large as an element.
func scmBytes(msg *message) int64 { return (1 + elementsOf(msg)) * elementSize }

// accountEntry counts the entry and elements of a message as used if delta is 1, or
// releases them if delta is -1.
func (s *structure) accountEntry(msg *message, delta int64) {
	entries, elements := &s.entries, &s.elements
	if msg.InSCM {
		entries, elements = &s.scm.Entries, &s.scm.Elements
		s.scm.Bytes += delta * scmBytes(msg)
	}
	*entries += delta
	*elements += delta * elementsOf(msg)
}

// moveMessage moves a message to SCM or back to the structure.
func (s *structure) moveMessage(msg *message, toSCM bool) {
	s.accountEntry(msg, -1)
	msg.InSCM = toSCM
	s.accountEntry(msg, 1)
}

// prestage moves messages to SCM while the structure is above the high threshold. It
// takes the newest messages, which will be got last. It leaves the first message of each
// queue, and current, which is being put or got.
func (s *structure) prestage(current *message) {
	if s.group.Spec.SCMSize == 0 || s.percentUsed() <= scmHighThreshold {
		return
	}
	for _, q := range s.queuesFrom(current.queue) {
		for i, msg := range slices.Backward(q.Messages) {
			if i == 0 || msg == current || msg.InSCM {
				continue
			}
			if s.scm.Bytes+scmBytes(msg) > s.group.Spec.SCMSize {
				return
			}
			s.moveMessage(msg, true)
			if s.percentUsed() <= scmHighThreshold {
				return
			}
		}
	}
}

// prefetch moves the oldest messages back from SCM if the structure is below the low
// threshold. It starts with q, from which a message was just removed.
func (s *structure) prefetch(q *queue) {
	if s.scm.Entries == 0 || s.percentUsed() >= scmLowThreshold {
		return
	}
	for _, q := range s.queuesFrom(q) {
		for _, msg := range q.Messages {
			if !msg.InSCM {
				continue
			}
			s.moveMessage(msg, false)
			if s.percentUsed() >= scmPrefetchLimit {
				return
			}
		}
	}
}

// fetch moves back a message that a get needs before a prefetch has reached it. Other
// messages may move to SCM in exchange.
func (s *structure) fetch(msg *message) {
	s.moveMessage(msg, false)
	s.prestage(msg)
}

// queuesFrom returns the structure's queues in a fixed order, with first at the front.
func (s *structure) queuesFrom(first *queue) []*queue {
	others := slices.DeleteFunc(sortedValues(s.Queues), func(q *queue) bool { return q == first })
	return slices.Insert(others, 0, first)
}
