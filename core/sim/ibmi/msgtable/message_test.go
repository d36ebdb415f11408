package msgtable

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	idPattern       = regexp.MustCompile(`^(AMQ\d{4}|CP[ACDFI][0-9A-F]{4}|SIM\d{4})$`)
	variablePattern = regexp.MustCompile(`&(\d+)`)
)

func TestTableEntriesAreValid(t *testing.T) {
	if !slices.IsSortedFunc(Table, func(a, b Message) int { return strings.Compare(a.ID, b.ID) }) {
		t.Error("the table is not sorted by id")
	}
	for i, m := range Table {
		if i > 0 && Table[i-1].ID == m.ID {
			t.Errorf("%s is defined twice", m.ID)
		}
		if !idPattern.MatchString(m.ID) || m.Text == "" || m.Source == "" {
			t.Errorf("invalid ID, or no text or source: %+v", m)
		}
		// An entry whose source is "memory", or whose ID is the simulator's own (SIM),
		// has not been confirmed by a published source.
		if m.Verified && (strings.Contains(m.Source, "memory") || strings.HasPrefix(m.ID, "SIM")) {
			t.Errorf("%s is marked verified, but its source is %q", m.ID, m.Source)
		}
		// IDs that start with CPA are inquiries: messages that wait for a reply.
		if strings.HasPrefix(m.ID, "CPA") != (m.Reply != "") {
			t.Errorf("%s has default reply %q; want one for inquiries only", m.ID, m.Reply)
		}
		// Each substitution variable in the text, such as &2, must be declared in
		// Variables, if the message declares any.
		for _, found := range variablePattern.FindAllStringSubmatch(m.Text+m.OldText, -1) {
			if n := 0; len(m.Variables) > 0 {
				if _, err := fmt.Sscan(found[1], &n); err != nil || n < 1 || n > len(m.Variables) {
					t.Errorf("%s has no variable %s", m.ID, found[0])
				}
			}
		}
	}
}

// Fill replaces the variables &1, &2 and so on with its arguments. It does not mistake
// &10 for &1, and does not substitute again inside a value.
func TestFill(t *testing.T) {
	m := Message{Text: "&1 of &10, not &2."}
	if got := m.Fill("a", "&1", 3, 4, 5, 6, 7, 8, 9, "ten"); got != "a of ten, not &1." {
		t.Errorf("Fill = %q, want %q", got, "a of ten, not &1.")
	}
}
