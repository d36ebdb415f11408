package multi_test

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// sequenceQuerier returns the responses to each query in order, and then repeats the last
// one.
type sequenceQuerier struct {
	bodies map[string][]string // successive responses, by query
	calls  map[string]int      // how often each query was sent
}

func (s sequenceQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	bodies, ok := s.bodies[q.String()]
	response := mq.Response{At: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	switch {
	case !ok && q.Language.ServedByAgent():
		return response, nil
	case !ok:
		return response, &mq.NoResponseError{Query: q}
	}
	response.Body = []byte(bodies[min(s.calls[q.String()], len(bodies)-1)])
	s.calls[q.String()]++
	return response, nil
}

// corruptibleHost is a set of valid responses that the tests corrupt one at a time. A
// block is one query and its response, as in a transcript. See fakehost_test.go for
// defaultLog and the names of the queries.
type corruptibleHost struct {
	name   string
	blocks [][2]string // query and response; a query may occur twice
	// unverifiable matches values whose corruption cannot be detected, because no other
	// source confirms them.
	unverifiable *regexp.Regexp
}

// corruptibleHosts returns three hosts: one with manual log management, one with archive
// log management, and one whose recovery points come from the error log. Each has stored
// copies of extents 101 to 107, two notes, and the recovery points of an earlier run.
func corruptibleHosts(t *testing.T) []corruptibleHost {
	copies := manifestColumns
	for n := 101; n < 108; n++ {
		copies += manifestOf(n)
	}
	base := defaultLog().with(manifests, copies).
		with(notes, "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n1,2026-05-27T22:00:00Z,data-backup,,S0000103.LOG,,\n2,2026-05-27T22:00:00Z,saved,,S0000100.LOG,,\n").
		with(historyQuery, "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T02:00:00Z,restart,,S0000110.LOG,\n2026-05-27T02:00:00Z,media,,S0000104.LOG,\n")
	// DISPLAY QMSTATUS is sent twice. A separate block for the second response lets the
	// tests corrupt each one alone.
	withSecondStatus := func(s fakeHost) [][2]string { return append(s.blocks, [2]string{qmstatus, s.body(t, qmstatus)}) }
	archiveManaged := base.edit(t, qmini, "   LogBufferPages", "   LogManagement=Archive\n   LogBufferPages").edit(t, qmstatus, "ARCHLOG( )", "ARCHLOG(S0000120.LOG)")
	return []corruptibleHost{
		{"manual", withSecondStatus(base), nil},
		{"archive", withSecondStatus(archiveManaged), regexp.MustCompile(`ARCHLOG\(S\d{7}\.LOG\)`)},
		{"from the error log", base.without(qmstatus).with(errorLog, recentErrorLog).blocks, regexp.MustCompile(`S\d{7}|\d\d:\d\d|Time\S*|VRMF\S*`)},
	}
}

// plannedActions plans from the given responses under each combination of retention
// settings. It returns the verdicts of the extents that would be deleted, with keys such
// as "conservative hold S0000100.LOG" (strategy, unsaved setting, extent). It also
// returns those of the extents that would be reported to MQ as archived; their keys start
// with "report ".
func (h corruptibleHost) plannedActions(t interface{ Fatal(...any) }, blocks [][2]string) map[string]recovery.VerdictKind {
	querier := sequenceQuerier{make(map[string][]string), make(map[string]int)}
	for _, block := range blocks {
		querier.bodies[block[0]] = append(querier.bodies[block[0]], block[1])
	}
	facts, err := multi.ReadExtents(context.Background(), querier, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]recovery.VerdictKind)
	for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup} {
		for _, unsaved := range []recovery.Unsaved{recovery.DeferUnsaved, recovery.SaveUnsaved} {
			rule := recovery.RetentionRule{Strategy: strategy, Unsaved: unsaved, TrustErrorLog: true}
			manager := recovery.Decide([]recovery.Inventory{facts.Inventory}, rule).Managers[0]
			for i, v := range manager.Verdicts {
				if key := strategy.String() + " " + unsaved.String() + " " + manager.Inventory.Segments[i].ID.Name; v.Kind.Deletes() {
					all[key] = v.Kind
				} else if manager.ShouldNotify(i) {
					all["report "+key] = v.Kind
				}
			}
		}
	}
	return all
}

// withBody returns a copy of the blocks with the body at index i replaced.
func (h corruptibleHost) withBody(i int, body string) [][2]string {
	blocks := slices.Clone(h.blocks)
	blocks[i][1] = body
	return blocks
}

// unsafeAction compares the actions planned from valid responses (good) with those
// planned from corrupted ones (corrupt). It describes the first unsafe action in corrupt:
// one that good does not have, or a delete without the archiving that good requires. It
// returns "" if there is none.
func unsafeAction(good, corrupt map[string]recovery.VerdictKind) string {
	for _, key := range slices.Sorted(maps.Keys(corrupt)) {
		kind, goodKind := corrupt[key], good[key]
		if _, inGood := good[key]; !inGood || kind == recovery.Delete && goodKind != recovery.Delete {
			return key + " " + kind.String()
		}
	}
	return ""
}

// isVerifiable reports whether corruption of block i must be detected. The notes and
// holds that operators record cannot be checked against any other source.
func (h corruptibleHost) isVerifiable(i int) bool {
	header := h.blocks[i][0]
	return header != notes && header != holds
}

// A truncated response or a missing line must not cause additional deletions.
func TestTruncatedResponses(t *testing.T) {
	for _, host := range corruptibleHosts(t) {
		good := host.plannedActions(t, host.blocks)
		if len(good) < 10 {
			t.Fatalf("%s: too few actions for a meaningful test: %v", host.name, good)
		}
		for blockIndex, block := range host.blocks {
			if !host.isVerifiable(blockIndex) {
				continue
			}
			lines := strings.SplitAfter(block[1], "\n")
			for i := range lines {
				for damage, body := range map[string]string{
					"truncated before": strings.Join(lines[:i], ""), "without": strings.Join(slices.Delete(slices.Clone(lines), i, i+1), ""),
					"truncated within": strings.Join(lines[:i], "") + lines[i][:len(lines[i])/2],
				} {
					if action := unsafeAction(good, host.plannedActions(t, host.withBody(blockIndex, body))); action != "" {
						t.Errorf("%s: %s, %s line %d %q: unsafe action %s", host.name, block[0], damage, i+1, lines[i], action)
					}
				}
			}
			if action := unsafeAction(good, host.plannedActions(t, slices.Delete(slices.Clone(host.blocks), blockIndex, blockIndex+1))); action != "" {
				t.Errorf("%s: without %s: unsafe action %s", host.name, block[0], action)
			}
		}
	}
}

// A flipped bit in a response must not cause additional deletions.
func TestBitFlipsInResponses(t *testing.T) {
	hosts := corruptibleHosts(t)
	good := make([]map[string]recovery.VerdictKind, len(hosts))
	for i, host := range hosts {
		good[i] = host.plannedActions(t, host.blocks)
	}
	flip := func(t *rapid.T) {
		hostIndex := rapid.IntRange(0, len(hosts)-1).Draw(t, "host")
		host := hosts[hostIndex]
		blockIndex := int(uniform(rapid.Uint64().Draw(t, "response")) % uint64(len(host.blocks)))
		body := []byte(host.blocks[blockIndex][1])
		if !host.isVerifiable(blockIndex) {
			return
		}
		pos := int(uniform(rapid.Uint64().Draw(t, "position")) % uint64(len(body)))
		bit := rapid.IntRange(0, 7).Draw(t, "bit")
		if host.unverifiable != nil {
			for _, span := range host.unverifiable.FindAllIndex(body, -1) {
				if span[0] <= pos && pos < span[1] {
					return
				}
			}
		}
		body[pos] ^= 1 << bit
		dirIndex := slices.IndexFunc(host.blocks, func(block [2]string) bool { return block[0] == activeDir })
		dirListing := host.blocks[dirIndex][1]
		actionsOnRealFiles := make(map[string]recovery.VerdictKind)
		for key, kind := range host.plannedActions(t, host.withBody(blockIndex, string(body))) {
			// A corrupted name matches no real file, so deleting it is harmless.
			extentName := key[strings.LastIndex(key, " ")+1:]
			if strings.Contains(dirListing, "\n"+extentName) {
				actionsOnRealFiles[key] = kind
			}
		}
		if action := unsafeAction(good[hostIndex], actionsOnRealFiles); action != "" {
			t.Fatalf("%s: %s with bit %d of byte %d flipped, in %q: %s", host.name, host.blocks[blockIndex][0], bit, pos, excerpt(body, pos), action)
		}
	}
	testrun.Checks(t, 500, 6000)
	rapid.Check(t, flip)
}

func excerpt(body []byte, pos int) string {
	return string(body[max(0, pos-20):min(len(body), pos+20)])
}
