package journal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/plugins"
)

// journalFindings returns findings about the journal's configuration and health.
func journalFindings(facts ibmi.JournalFacts, request plugins.Request) []finding.Finding {
	var found []finding.Finding
	add := func(code finding.Code, format string, args ...any) {
		found = append(found, finding.About(request.Target.Name, code, format, args...))
	}
	journal := facts.Journal.Library + "/" + facts.Journal.Name
	if facts.Journal.SystemDeletes {
		add(finding.SystemDeletes, "%s has DLTRCV(*YES): the system deletes receivers that MQ may need", journal)
	}
	if limit := request.Config.Int("long_chain"); limit > 0 && int64(len(facts.Receivers)) > limit {
		add(finding.ChainLong, "%s has %d receivers", journal, len(facts.Receivers))
	}
	for _, text := range facts.Messages.Damaged {
		add(finding.ObjectDamaged, "%s", text)
	}
	if text := sequenceNearEnd(facts); text != "" {
		add(finding.SequenceNearEnd, "%s: %s", journal, text)
	}
	return found
}

// sequenceLimits lists, by receiver size option, the sequence number at which IBM i
// advises a reset (CPF7019) and the maximum at which journaling stops. The first entry
// applies if no option is set.
var sequenceLimits = []struct {
	options      []string // of RCVSIZOPT
	advised, max uint64
}{
	{nil, 2000000000, 2147483136},
	{[]string{"MAXOPT1", "MAXOPT2", "SYSDFT"}, 9500000000, 9999999999},
	{[]string{"MAXOPT3"}, 18446600000000000000, 18446744073709551600},
}

// sequenceNearEnd returns a warning if the newest receiver's sequence number is near or
// at its maximum, and "" otherwise. If the size option is unknown, limits that the number
// has already passed are ruled out.
func sequenceNearEnd(facts ibmi.JournalFacts) string {
	if len(facts.Receivers) == 0 {
		return ""
	}
	newest := facts.Receivers[len(facts.Receivers)-1]
	number := max(newest.First, newest.Last)
	limit := sequenceLimits[0]
	for _, l := range sequenceLimits[1:] {
		if slices.ContainsFunc(l.options, func(o string) bool { return strings.Contains(facts.Journal.SizeOption, o) }) ||
			facts.Journal.SizeOption == "" && number > limit.max {
			limit = l
		}
	}
	switch {
	case number <= limit.advised:
		return ""
	case number >= limit.max:
		return fmt.Sprintf("sequence number %d in %s: journaling has stopped at the maximum of %d", number, newest.ID, limit.max)
	}
	return fmt.Sprintf("sequence number %d in %s is near the maximum; journaling stops at %d", number, newest.ID, limit.max)
}
