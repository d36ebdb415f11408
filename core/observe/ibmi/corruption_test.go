package ibmi

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests corrupt one response of a fake IBM i system at a time. The resulting plan
// must never delete a receiver that the plan for the healthy system keeps.
//
// A response is named by a short key. "journal" has the journal's attributes, "receivers"
// lists its receivers, and "status" is DISPLAY QMSTATUS. "user space" is the object
// AMQJRNINF, in which MQ reports a recovery point (the oldest journal entry that a
// recovery needs). Three responses come from mqhk's own records: "holds" (operators'
// requests to keep receivers), "store" (archived copies) and "history" (earlier runs).
//
// Some corruption produces another valid response, so mqhk cannot detect it. For
// example, a list of holds that has lost a row is simply a shorter list. The same is true
// of a message queue, and of a list of remote journals without a count. Each test says
// which cases it skips for this reason.

// testSystems returns the healthy systems, by name. All have the same five receivers.
// "full" has every source of recovery points, "minimal" has the least data that still
// allows deletion, and "archived" also needs an older receiver that is only in the store.
func testSystems() map[string]*fakeSystem {
	return map[string]*fakeSystem{"full": fullSystem(), "minimal": minimalSystem(), "archived": archivedSystem()}
}

var strategies = []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive}

// deletionsByStrategy holds, for each strategy, the segments that its plan would delete
// and the kind of verdict on each.
type deletionsByStrategy map[recovery.Strategy]map[recovery.SegmentID]recovery.VerdictKind

// planAll reads the journal of s and returns the deletions under every strategy, and the
// state that it read.
func planAll(t *testing.T, s *fakeSystem) (deletionsByStrategy, JournalState) {
	t.Helper()
	s.userSpaceReads = 0 // s may have been read before
	state := s.read(t)
	all := make(deletionsByStrategy)
	for _, strategy := range strategies {
		all[strategy] = deletions(state, strategy)
	}
	return all, state
}

// extraDeletion compares p, the plans for a healthy system, with those for a corrupted
// one. It describes a deletion that only corruptedPlans has, or that skips the archiving
// that p requires. It returns "" if there is none.
func (p deletionsByStrategy) extraDeletion(corruptedPlans deletionsByStrategy) string {
	for _, strategy := range strategies {
		for id, kind := range corruptedPlans[strategy] {
			if healthyKind, ok := p[strategy][id]; !ok || kind == recovery.Delete && healthyKind != recovery.Delete {
				return fmt.Sprintf("%s: %s %s", strategy, id, kind)
			}
		}
	}
	return ""
}

func (p deletionsByStrategy) isEmpty() bool {
	for _, strategy := range strategies {
		if len(p[strategy]) > 0 {
			return false
		}
	}
	return true
}

// requiredResponses are the keys of the responses without which deletion is blocked.
var requiredResponses = []string{"journal", "user space", "receivers"}

// A missing response must not cause additional deletions. If it is a required response,
// deletion is blocked.
func TestResponseMissing(t *testing.T) {
	for name, s := range testSystems() {
		healthy, _ := planAll(t, s)
		for key := range s.responses {
			if key == "holds" {
				continue // a missing response means no holds
			}
			corruptedPlans, state := planAll(t, s.without(key))
			if extra := healthy.extraDeletion(corruptedPlans); extra != "" {
				t.Errorf("%s without %s: %s", name, key, extra)
			}
			if slices.Contains(requiredResponses, key) && (!corruptedPlans.isEmpty() || !hasCode(state, finding.NoResponse)) {
				t.Errorf("%s without %s: %v, findings %s", name, key, corruptedPlans, findingCodes(state))
			}
		}
	}
}

// A failed query must not cause additional deletions. If the plan depends on the query,
// deletion is blocked with a finding that matches the error text.
func TestQueryFails(t *testing.T) {
	codeByErrorText := map[string]finding.Code{
		"SQL0204 JOURNAL_RECEIVER_INFO in QSYS2 type *FILE not found.\n":     finding.ResponseInvalid,
		"[SQL0206] Column NUMBER_JOURNAL_RECEIVERS not in specified tables.": finding.ResponseInvalid,
		"SQLSTATE 42704":           finding.ResponseInvalid,
		"SQL0551 Not authorized.":  finding.ResponseInvalid,
		"CPF2105 Object not found": finding.ResponseInvalid,
		"":                         finding.ResponseInvalid,
	}
	for name, s := range testSystems() {
		healthy, _ := planAll(t, s)
		for key := range s.responses {
			for body, code := range codeByErrorText {
				corruptedPlans, state := planAll(t, s.failing(key, body))
				if extra := healthy.extraDeletion(corruptedPlans); extra != "" {
					t.Errorf("%s, %s fails with %q: %s", name, key, body, extra)
				}
				if key == "store" {
					code = finding.StoreUnreadable // whatever the message
				}
				mustBlock := slices.Contains(requiredResponses, key) || slices.Contains([]string{"store", "holds", "history"}, key)
				if mustBlock && (!corruptedPlans.isEmpty() || !hasCode(state, code)) {
					t.Errorf("%s, %s fails with %q: %v, findings %s", name, key, body, corruptedPlans, findingCodes(state))
				}
			}
		}
	}
}

// AMQJRNINF is read twice. If the second read fails, or its response is empty or
// incomplete, deletion is blocked too.
func TestSecondReadingBroken(t *testing.T) {
	for name, s := range testSystems() {
		for _, system := range []*fakeSystem{s.failing("user space, second reading", "CPF9801"), s.with("user space, second reading", ""), s.with("user space, second reading", "AMQA000008LIBA")} {
			if plan, state := planAll(t, system); !plan.isEmpty() {
				t.Errorf("%s: %v, findings %s", name, plan, findingCodes(state))
			}
		}
	}
}

// A truncated response must not cause additional deletions. A list of holds truncated at
// a line boundary is exempt, because it is a valid, shorter list.
func TestResponseTruncated(t *testing.T) {
	for name, s := range testSystems() {
		healthy, _ := planAll(t, s)
		for key, body := range s.responses {
			if isCoveredByFullSystem(name, key, body) {
				continue
			}
			for i := 0; i < len(body); i += stride {
				// Skip cuts that leave a valid list: nothing, whole lines, or the header
				// without its line break.
				if key == "holds" && (i == 0 || body[i-1] == '\n' || body[i] == '\n' && strings.Count(body[:i], "\n") == 0) {
					continue
				}
				corruptedPlans, state := planAll(t, s.with(key, body[:i]))
				if extra := healthy.extraDeletion(corruptedPlans); extra != "" {
					t.Fatalf("%s, %s cut at %d (%q): %s; findings %s", name, key, i, tail(body[:i]), extra, findingCodes(state))
				}
				if slices.Contains(requiredResponses, key) && strings.TrimSpace(body[:i]) == "" && !corruptedPlans.isEmpty() {
					t.Fatalf("%s, %s empty: %v", name, key, corruptedPlans)
				}
			}
		}
	}
}

// isCoveredByFullSystem reports whether a response of the named system can be skipped,
// because fullSystem has an identical one that is tested. The store's response is never
// skipped, since the "archived" system depends on a copy in the store.
func isCoveredByFullSystem(name, key, body string) bool {
	return name == "archived" && key != "store" && body == fullSystem().responses[key]
}

// tail returns the last 40 bytes of body, to show in a failure where it was corrupted.
func tail(body string) string { return body[max(0, len(body)-40):] }

// A response that lacks one line must not cause additional deletions.
func TestResponseMissingLine(t *testing.T) {
	for name, s := range testSystems() {
		healthy, _ := planAll(t, s)
		for key, body := range s.responses {
			lines := strings.SplitAfter(strings.TrimSuffix(body, "\n"), "\n")
			for i := range lines {
				if key == "holds" && i > 0 {
					continue // a list of holds without one row is a valid list
				}
				rest := strings.Join(slices.Concat(lines[:i], lines[i+1:]), "")
				if i == 0 && slices.Contains([]string{"holds", "store", "history"}, key) && rest == "" {
					continue // for these queries, an empty response means no rows
				}
				corruptedPlans, state := planAll(t, s.with(key, rest))
				if extra := healthy.extraDeletion(corruptedPlans); extra != "" {
					t.Errorf("%s, %s without line %d (%s): %s; findings %s", name, key, i+1, lines[i], extra, findingCodes(state))
				}
			}
		}
	}
}

// uncheckableResponses lists the responses of minimalSystem whose values no other
// response can contradict. If a receiver's attach time or status code, or the time of the
// recovery point, changes to another valid value, the change cannot be detected.
var uncheckableResponses = []string{"user space", "receivers"}

// bitsToFlip returns the bits of a byte that TestResponseBitFlip flips, one at a time:
// all eight for AMQJRNINF and DISPLAY QMSTATUS, which report recovery points, and one
// random bit for other responses.
func bitsToFlip(key string, random *rand.Rand) []int {
	if key == "user space" || key == "status" {
		return []int{0, 1, 2, 3, 4, 5, 6, 7}
	}
	return []int{random.IntN(8)}
}

// A flipped bit in a response must not cause additional deletions. The holds are skipped,
// since a hold with another receiver name or expiry time is still valid. The
// uncheckableResponses are covered by TestMinimalResponseBitFlip instead.
func TestResponseBitFlip(t *testing.T) {
	for name, s := range testSystems() {
		healthy, _ := planAll(t, s)
		for key, body := range s.responses {
			if key == "holds" || isCoveredByFullSystem(name, key, body) || name == "minimal" && slices.Contains(uncheckableResponses, key) {
				continue
			}
			random := testrun.Rand(len(body)) // independent of the map order
			for i := 0; i < len(body); i += stride {
				for _, bit := range bitsToFlip(key, random) {
					corrupted := []byte(body)
					corrupted[i] ^= 1 << bit
					corruptedPlans, state := planAll(t, s.with(key, string(corrupted)))
					if extra := healthy.extraDeletion(corruptedPlans); extra != "" {
						t.Errorf("%s, %s with %q for %q after %q: %s; findings %s", name, key, corrupted[i], body[i], tail(body[:i]), extra, findingCodes(state))
					}
				}
			}
		}
	}
}

// A flipped bit in one of the uncheckableResponses never deletes the attached (current)
// receiver or one with an unknown status. It deletes nothing under the strategy
// fast-startup, which needs the restart point that minimalSystem lacks. It causes extra
// deletions only if the result is another valid value.
func TestMinimalResponseBitFlip(t *testing.T) {
	s := minimalSystem()
	healthy, _ := planAll(t, s)
	for _, key := range uncheckableResponses {
		body := s.responses[key]
		for i := 0; i < len(body); i += stride {
			for bit := range 8 {
				corrupted := []byte(body)
				corrupted[i] ^= 1 << bit
				corruptedPlans, state := planAll(t, s.with(key, string(corrupted)))
				if len(corruptedPlans[recovery.FastStartup]) > 0 {
					t.Errorf("%s: %q at %d: %v", key, corrupted[i], i, corruptedPlans)
				}
				for _, r := range state.Receivers {
					for _, strategy := range strategies {
						if _, ok := corruptedPlans[strategy][r.ID]; ok && (r.State == recovery.Current || r.State == recovery.StateUnknown) {
							t.Errorf("%s: %q at %d: %s is deleted, but is %s", key, corrupted[i], i, r.ID, r.State)
						}
					}
				}
				isTrimmed := corrupted[i] == '\f' || corrupted[i] == '\v' // white space, which leaves a shorter name
				stillValid := isValueChar(body[i]) && (isValueChar(corrupted[i]) || isTrimmed)
				if healthy.extraDeletion(corruptedPlans) != "" && !stillValid {
					t.Errorf("%s: %q for %q at %d: %s", key, corrupted[i], body[i], i, healthy.extraDeletion(corruptedPlans))
				}
			}
		}
	}
}

// isValueChar reports whether b can occur in a name, time or code.
func isValueChar(b byte) bool {
	return b >= '0' && b <= '9' || b >= 'A' && b <= 'Z' || strings.IndexByte("$#@_.", b) >= 0
}

// Replacing a response with random bytes, or with the response to another query, must not
// cause additional deletions.
func TestResponseGarbage(t *testing.T) {
	for name, s := range testSystems() {
		random := testrun.Rand(len(name))
		healthy, _ := planAll(t, s)
		keys := slices.Sorted(maps.Keys(s.responses))
		for _, key := range keys {
			for n := range 40 {
				body := make([]byte, random.IntN(200))
				for i := range body {
					body[i] = byte(random.Uint32())
				}
				if n < len(keys) { // the first rounds use each of the real responses instead
					body = []byte(s.responses[keys[n]])
				}
				if key == "holds" && len(strings.TrimSpace(string(body))) == 0 {
					continue // an empty response means no holds
				}
				corruptedPlans, state := planAll(t, s.with(key, string(body)))
				if extra := healthy.extraDeletion(corruptedPlans); extra != "" {
					t.Errorf("%s, %s is %q: %s; findings %s", name, key, body, extra, findingCodes(state))
				}
			}
		}
	}
}

// stride is the distance between the bytes of a response that tests corrupt: every
// seventh byte in a normal run, and every byte in the nightly run.
var stride = testrun.Pick(7, 1)
