package service

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
)

// StoreContents has only the newest ranges and versions.
const (
	maxRanges   = 20
	maxVersions = 10
)

// StoreContents summarizes what a store holds for a target, according to its manifests.
type StoreContents struct {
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
	Unidentified bool      `json:"unidentified,omitempty"` // nothing shows that they are of this queue manager
}

// StoreNames returns the names of the stores that can be listed, including the state store.
func (s *Session) StoreNames() []string {
	var names []string
	for _, documents := range s.documentStores("") {
		names = append(names, documents.Name())
	}
	return names
}

// StoreContents lists a store. It needs the ledger, and does not connect to the target.
func (s *Session) StoreContents(ctx context.Context, storeName, targetName string) StoreContents {
	target := mq.Target{Name: targetName}
	if i := slices.IndexFunc(s.targets.all, func(t mq.Target) bool { return t.Name == targetName }); i >= 0 {
		target = s.targets.all[i]
	}
	only := s.Only(target)
	list := only.listCopies(ctx, storeName)
	only.addDocuments(ctx, &list, storeName)
	verification, err := s.state.Ledger.LastVerification(ctx, storeName, target.Name)
	list.addProblem(storeName, target.Name, err)
	contents := StoreContents{Name: storeName, Verification: verification}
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
func (s *Session) recordedIncarnation(ctx context.Context, target string) string {
	if s.state.Ledger == nil {
		return ""
	}
	location, _ := s.state.Ledger.LogLocation(ctx, target)
	return location.Incarnation
}

// addCopies adds the copies of the log with the given incarnation. Without one, that is the log
// of the newest copy that the ledger confirms.
func (s *StoreContents) addCopies(copies []Copy, incarnation string) {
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
		switch same, known := drivers.SameLog(platform, incarnation, c.Incarnation, c.Segment); {
		case !same:
			s.Others++
		case known, c.isConfirmed:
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
	r := CopyRange{Segments: repeat.Range(copies, Copy.name), Count: len(copies), Verified: first.lastVerified(), DeleteAfter: first.DeleteAfter, Problem: first.Problem}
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
				repeat.Pattern(previous.Problem) == repeat.Pattern(c.Problem)
		})...)
	}
	return ranges
}

// verifications counts the results in a list that has just been verified. It has none if a
// part could not be listed, because that was not read.
func (s *Session) verifications(list CopyList) []ledger.Verification {
	if len(list.Problems) > 0 {
		return nil
	}
	targets := s.targets.list
	if targets[0].Name == "" { // all copies were read
		targets = nil
		for _, t := range s.Config.Targets {
			targets = append(targets, t.Target)
		}
	}
	var results []ledger.Verification
	for _, copies := range repeat.Group(slices.Concat(list.Copies, list.Documents), func(c Copy) [2]string { return [2]string{c.Store, c.QueueManager} }) {
		result := ledger.Verification{Store: copies[0].Store}
		for _, c := range copies {
			if c.Problem == "" {
				result.Intact++
			} else {
				result.Failed++
			}
		}
		for _, t := range targets {
			if t.ManagerName() == copies[0].QueueManager {
				result.Target = t.Name
				results = append(results, result)
			}
		}
	}
	return results
}
