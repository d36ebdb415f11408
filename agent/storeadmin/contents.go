package storeadmin

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
)

// Contents has only the newest ranges and versions.
const (
	maxRanges   = 20
	maxVersions = 10
)

// Contents summarizes what a store holds for a target, according to its manifests.
type Contents struct {
	Name         string                 `json:"name"`
	Problem      string                 `json:"problem,omitempty"` // why the lists may be incomplete
	Copies       []CopyRange            `json:"copies,omitempty"`  // oldest first
	Omitted      int                    `json:"omitted,omitempty"` // older copies
	Others       int                    `json:"others,omitempty"`  // copies and versions that may be of another log or queue manager
	Verification *ledger.Verification   `json:"verification,omitempty"`
	Versions     []ConfigurationVersion `json:"-"`
}

// CopyRange is the copies of consecutive segments that are in the same state.
type CopyRange struct {
	Segments     string    `json:"segments"` // FIRST..LAST
	Count        int       `json:"count"`
	Bytes        int64     `json:"bytes"`
	Verified     time.Time `json:"verified,omitzero"` // the oldest of the last verifications; zero if a copy has none
	DeleteAfter  time.Time `json:"delete_after,omitzero"`
	Problem      string    `json:"problem,omitempty"`
	Offline      bool      `json:"offline,omitempty"`
	Unidentified bool      `json:"unidentified,omitempty"` // nothing shows that they are of this queue manager
}

// Contents lists one store for a target. It needs the ledger.
func (s Stores) Contents(ctx context.Context, storeName string, target mq.Target) Contents {
	list := s.only(target).List(ctx, storeName)
	verification, err := s.Ledger.LastVerification(ctx, storeName, target.Name)
	list.addProblem(storeName, target.Name, err)
	contents := Contents{Name: storeName, Verification: verification}
	if len(list.Problems) > 0 {
		contents.Problem = list.Problems[0]
	}
	contents.addCopies(list.Copies, s.recordedIncarnation(ctx, target.Name))

	all := configurationVersions(list.Documents, target.Name)
	own := s.ownVersions(ctx, target.Name, all)
	contents.Others += len(all) - len(own)
	contents.Versions = slices.Clone(own[max(0, len(own)-maxVersions):])
	s.addChanges(ctx, contents.Versions)
	return contents
}

// recordedIncarnation returns the incarnation of a Multiplatforms log, or "" if it is unknown.
func (s Stores) recordedIncarnation(ctx context.Context, target string) string {
	if s.Ledger == nil {
		return ""
	}
	location, _ := s.Ledger.LogLocation(ctx, target)
	return location.Incarnation
}

// addCopies adds the copies of the log with the given incarnation. Without one, that is the log
// of the newest copy that the ledger confirms.
func (s *Contents) addCopies(copies []Copy, incarnation string) {
	for _, c := range slices.Backward(copies) {
		if incarnation == "" && c.isConfirmed {
			incarnation = c.Incarnation
		}
	}
	var own, unidentified []Copy
	for _, c := range copies {
		platform := mq.Multiplatforms
		if c.Library != "" {
			platform = mq.IBMi
		}
		switch match := drivers.SameLog(platform, incarnation, c.Incarnation, c.Segment); {
		case match == recovery.Different:
			s.Others++
		case match == recovery.Same, c.isConfirmed:
			c.Incarnation = incarnation // a restart does not end a range
			own = append(own, c)
		default:
			unidentified = append(unidentified, c)
		}
	}
	for _, part := range SplitRanges(unidentified) {
		r := newCopyRange(part)
		r.Unidentified = true
		s.Copies = append(s.Copies, r)
	}
	for _, part := range SplitRanges(own) {
		s.Copies = append(s.Copies, newCopyRange(part))
	}
	for len(s.Copies) > maxRanges {
		s.Omitted += s.Copies[0].Count
		s.Copies = s.Copies[1:]
	}
}

func newCopyRange(copies []Copy) CopyRange {
	first := copies[0]
	r := CopyRange{
		Segments:    repeat.Range(copies, Copy.name),
		Count:       len(copies),
		Verified:    first.lastVerified(),
		DeleteAfter: first.DeleteAfter,
		Problem:     first.Problem,
		Offline:     first.Offline,
	}
	for _, c := range copies {
		r.Bytes += c.Bytes
		if c.lastVerified().Before(r.Verified) {
			r.Verified = c.lastVerified()
		}
	}
	return r
}

func (c Copy) name() string { return path.Join(c.Library, c.Segment) }

// lastVerified returns the zero time for a damaged or untrusted copy, whatever its manifest says.
func (c Copy) lastVerified() time.Time {
	if c.Problem != "" {
		return time.Time{}
	}
	return c.Verified
}

// SplitRanges returns the copies as ranges of consecutive segments of one log in one store,
// with the same state.
func SplitRanges(copies []Copy) [][]Copy {
	var ranges [][]Copy
	for _, group := range repeat.Group(copies, func(c Copy) [3]string { return [3]string{c.Store, c.QueueManager, c.Incarnation} }) {
		ranges = append(ranges, repeat.Split(group, func(previous, c Copy) bool {
			return repeat.Follows(previous.name(), c.name()) && previous.DeleteAfter.Equal(c.DeleteAfter) && previous.Unauthenticated == c.Unauthenticated &&
				previous.Cause == c.Cause && previous.Offline == c.Offline
		})...)
	}
	return ranges
}
