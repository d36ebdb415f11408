package transcript

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// Agent state is the data that the agent keeps itself. It is read with queries, like the
// state of MQ, but these queries are never sent to MQ. Each kind of agent state has its
// own query language: STORE (archived copies), HOLD, NOTE and HISTORY (observations and
// measurements from earlier runs). A transcript stores each query with its response as a
// [block].

// agentQueries holds, for each language of agent state, the only query that a block may have.
var agentQueries = map[mq.Language]string{
	mq.Store:   agentstate.ManifestsQuery,
	mq.Hold:    agentstate.HoldsQuery,
	mq.Note:    agentstate.NotesQuery,
	mq.History: agentstate.SegmentsQuery,
}

// hasStandardAgentQuery reports whether b, a block of agent state, has the query listed
// in agentQueries or omits the query.
func (b *block) hasStandardAgentQuery() bool {
	return b.text == "" || classify.Fold(b.text) == classify.Fold(agentQueries[b.language])
}

// storedQuery returns the query under which a transcript stores the response to q. That
// is q itself, unless q selects some of the measurements (samples) in HISTORY, as
// "samples smds-used:largest" does. A transcript has a single HISTORY block per target,
// so such a query is replaced by the standard HISTORY query.
func storedQuery(q mq.Query) mq.Query {
	if len(q.Selections()) > 0 {
		q.Text = agentstate.SegmentsQuery
	}
	return q
}

// selectSamples returns the rows of a HISTORY block that the selections can refer to. The
// whole block of a large group has many megabytes, which a plugin would have to hold. An
// invalid block is returned unchanged, so that the reader reports the right line.
func selectSamples(body []byte, selections []mq.Selection) []byte {
	wanted := map[mq.Selection]bool{}
	for _, s := range selections {
		if s.Selector != mq.SelectSeries {
			s = mq.Selection{Kind: s.Kind, Selector: mq.SelectAll}
		}
		wanted[s] = true
	}
	var samples []agentstate.Observation
	for o, problem := range agentstate.DecodeHistory(body) {
		if problem != nil {
			return body
		}
		kind := mq.Selection{Kind: o.Kind, Selector: mq.SelectAll}
		series := mq.Selection{Kind: o.Kind, Selector: mq.SelectSeries, Library: strings.ToUpper(o.Library), Segment: strings.ToUpper(o.Segment)}
		if wanted[kind] || wanted[series] {
			samples = append(samples, o)
		}
	}
	return agentstate.EncodeHistory(slices.Values(samples))
}

// widenStoreQuery turns a query for some manifests into the query for all, which is the only
// one that a transcript stores.
func widenStoreQuery(q mq.Query) mq.Query {
	if q.Language == mq.Store && strings.HasPrefix(q.Text, agentstate.ManifestsFrom) {
		q.Text = agentstate.ManifestsQuery
	}
	return q
}

// widenHistoryQuery turns a query for selected HISTORY samples into a query for all
// samples of the same kinds: "samples smds-used:largest" becomes "samples smds-used:all".
// A plan that is replayed later may select different samples, because it uses another
// policy or because anonymised names sort differently.
func widenHistoryQuery(q mq.Query) mq.Query {
	var kinds []mq.Selection
	for _, part := range q.Selections() {
		if all := (mq.Selection{Kind: part.Kind, Selector: mq.SelectAll}); !slices.Contains(kinds, all) {
			kinds = append(kinds, all)
		}
	}
	if len(kinds) > 0 {
		q.Text = mq.SamplesQuery(kinds...)
	}
	return q
}

// mergeRows appends those lines of newRows that table does not contain yet.
func mergeRows(table, newRows []byte) []byte {
	known := map[string]bool{}
	for line := range strings.SplitSeq(string(table), "\n") {
		known[line] = true
	}
	table = slices.Clip(table)
	for line := range strings.SplitSeq(string(newRows), "\n") {
		if known[line] || line == "" {
			continue
		}
		if len(table) > 0 && table[len(table)-1] != '\n' {
			table = append(table, '\n')
		}
		known[line] = true
		table = append(table, line+"\n"...)
	}
	return table
}

// HasAgentState reports whether the transcript includes agent state such as holds and
// notes. A transcript from a collector script does not.
func (t *Transcript) HasAgentState() bool {
	return slices.ContainsFunc(t.entries, func(e entry) bool {
		b, ok := e.(*block)
		return ok && b.language.ServedByAgent()
	})
}

// checkAgentBlocks looks for agent-state blocks that a replay would ignore, wholly or in
// part. It returns the index of the first one and the reason, or an empty problem if
// there is none. declared lists the targets and group members that the transcript
// declares in its QMGR, QSG and MEMBER lines.
//
// If a block of MQ output is ignored, its query has no response and deletion is blocked,
// which is safe. But a missing block of agent state means that there are no holds, copies
// or notes, so a typo in a hold would make the held segments eligible for deletion.
func checkAgentBlocks(entries []entry, declared []string) (index int, problem string) {
	type blockKey struct {
		language mq.Language
		manager  string
	}
	seen := map[blockKey]*block{}
	for i, e := range entries {
		b, ok := e.(*block)
		if !ok || !b.language.ServedByAgent() {
			continue
		}
		key := blockKey{b.language, b.manager}
		switch {
		case !b.hasStandardAgentQuery():
			return i, fmt.Sprintf("unknown query %s %s: %s would be ignored; the query must be %q",
				b.language, b.manager, b.text, agentQueries[b.language])
		case !slices.Contains(declared, b.manager):
			return i, fmt.Sprintf("%s of %s, which no QMGR, QSG or MEMBER line declares, would be ignored%s",
				b.language, b.manager, suggestName(b.manager, declared))
		case seen[key] != nil && !sameResponse(seen[key], b):
			return i, fmt.Sprintf("%s %s appears twice with different contents, and only one would be read; put all rows in one block", b.language, b.manager)
		}
		seen[key] = b
	}
	return 0, ""
}

// suggestName returns a "did you mean" hint if a declared name differs from name only in
// case, and "" otherwise.
func suggestName(name string, declared []string) string {
	i := slices.IndexFunc(declared, func(other string) bool { return strings.EqualFold(name, other) })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("; did you mean %s?", declared[i])
}

// sameResponse compares two blocks, ignoring the blank lines that people leave between
// blocks.
func sameResponse(a, b *block) bool {
	return a.failed == b.failed && bytes.Equal(bytes.TrimSpace(a.body), bytes.TrimSpace(b.body))
}

// declaredNames lists the names of QMGR, QSG and MEMBER lines.
func declaredNames(entries []entry) []string {
	var names []string
	for _, e := range entries {
		switch e := e.(type) {
		case *target:
			names = append(names, e.name)
		case *member:
			names = append(names, e.manager)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
