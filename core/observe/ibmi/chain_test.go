package ibmi

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// parseReceiverSpec builds receivers from words of the form
//
//	[LIBRARY/]name[@attach[-detach]][<previous][>next]
//
// For example, "b@2<a>c" is receiver b, attached at 12:02, with links to the previous
// receiver a and the next receiver c. Times are minutes after noon. By default the
// library is LIBA and a receiver is detached after one minute. A receiver without a time
// was never attached.
func parseReceiverSpec(spec string) []Receiver {
	noon := time.Date(2026, 5, 27, 12, 0, 0, 0, time.UTC)
	id := func(text string) recovery.SegmentID {
		if library, name, ok := strings.Cut(text, "/"); ok {
			return recovery.SegmentID{Library: library, Name: name}
		}
		return recovery.SegmentID{Library: "LIBA", Name: text}
	}
	var receivers []Receiver
	for word := range strings.FieldsSeq(spec) {
		var next, previous string
		word, next, _ = strings.Cut(word, ">")
		word, previous, _ = strings.Cut(word, "<")
		name, minutes, attached := strings.Cut(word, "@")
		r := Receiver{ID: id(name), State: recovery.Saved}
		if previous != "" {
			r.Previous = id(previous)
		}
		if next != "" {
			r.Next = id(next)
		}
		if attached {
			var from, to float64
			if n, _ := fmt.Sscanf(minutes, "%f-%f", &from, &to); n < 2 {
				to = from + 1
			}
			r.Attach = mq.Timestamp{Time: noon.Add(time.Duration(from * float64(time.Minute)))}
			r.Detach = mq.Timestamp{Time: noon.Add(time.Duration(to * float64(time.Minute)))}
		} else {
			r.State = recovery.Empty
		}
		receivers = append(receivers, r)
	}
	return receivers
}

// formatChain lists the receiver names in order. A "|" marks a break, where receivers are
// missing from the chain. Receivers that were never attached follow in parentheses.
func formatChain(c receiverChain) string {
	var list []string
	for i, r := range c.receivers {
		if slices.Contains(c.breaks, i) {
			list = append(list, "|")
		}
		list = append(list, strings.TrimPrefix(r.ID.String(), "LIBA/"))
	}
	for _, r := range c.empty {
		list = append(list, "("+r.ID.Name+")")
	}
	return strings.Join(list, " ")
}

// orderChain sorts journal receivers by their links, that is, the names of the previous
// and the next receiver that each one records. A fragment is a run of receivers that
// links join; fragments are sorted by time. See parseReceiverSpec and formatChain for the
// notation.
func TestOrderChain(t *testing.T) {
	tests := []struct{ name, receivers, want string }{
		{"by links", "c@3<b b@2<a>c a@1>b", "a b c"},
		{"by next links alone", "c@3 b@2>c a@1>b", "a b c"},
		{"by previous links alone", "c@3<b b@2<a a@1", "a b c"},
		{"links win over times: the clock went back", "c@2<b b@3<a>c a@1>b", "a b c"},
		{"links win over names, which wrap", "AMQA000000@3<AMQA999999 AMQA999999@2<AMQA999998>AMQA000000 AMQA999998@1>AMQA999999", "AMQA999998 AMQA999999 AMQA000000"},
		{"the oldest links to a deleted receiver", "b@2<a>c c@3<b", "b c"},
		{"the newest links to an unlisted receiver", "b@2>c c@3<b>d", "b c"},
		{"a break", "a@1>b b@2<a>c d@4<c>e e@5<d", "a b | d e"},
		{"a break where neither side links to the missing receiver", "d@4>e e@5<d a@1>b b@2<a", "a b | d e"},
		{"two breaks", "e@5<d c@3<b>d a@1>b", "a | c | e"},
		{"no links, increasing times", "a@1 b@2 c@3", "a b c"},
		{"one receiver", "a@1", "a"},
		{"no receivers", "", ""},
		{"empty receivers are outside the chain", "a@1>b x b@2<a y", "a b (x) (y)"},
		{"no links, with an empty receiver in between", "a@1 x b@2", "a b (x)"},
		{"several libraries with the same names", "LIBB/a@3<LIBA/b LIBA/b@2<LIBA/a>LIBB/a LIBA/a@1>LIBA/b", "a b LIBB/a"},
		{"linked although attached long after the previous one was detached", "a@1-2>b b@5<a", "a b"},
		{"two fragments, and the clock went back in the gap", "a@1>b b@2-9<a d@4<c>e e@5<d", "a b | d e"},
		{"two fragments with no time between them", "a@1-2>x c@2<b>d d@3<c", "a | c d"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c, err := orderChain(parseReceiverSpec(test.receivers), wallClock{})
			if err != nil || formatChain(c) != test.want {
				t.Errorf("orderChain = %s, %v; want %s", formatChain(c), err, test.want)
			}
		})
	}
}

func TestOrderChainInvalid(t *testing.T) {
	tests := []struct{ name, receivers, wantErr string }{
		{"no links, decreasing times", "a@1 b@3 c@2", "no links"},
		{"no links, two in one second", "a@1 b@1", "no links"},
		{"next and previous contradict", "a@1>b b@2<x c@3<b", "names LIBA/b as its next one, which names LIBA/x as its previous one"},
		{"previous and next contradict", "a@1>x b@2<a", "names LIBA/a as its previous one, which names LIBA/x as its next one"},
		{"two receivers with the same predecessor", "a@1 b@2<a c@3<a", "name LIBA/a as their previous one"},
		{"two receivers with the same successor", "a@1>c b@2>c c@3", "two receivers link to LIBA/c as the next one"},
		{"cycle", "a@1>b b@2>c c@3>a", "cycle"},
		{"cycle and chain", "a@1>b b@2 c@3>d d@4>c", "cycle"},
		{"receiver links to itself", "a@1>a b@2", "cycle"},
		{"fragments that overlap by attach times", "a@1>b b@5<a c@3>d d@4<c", "overlap"},
		{"three fragments that overlap by the detach time", "a@1>b b@2-9<a d@4<c>e e@5<d g@7", "overlap"},
		{"fragments within one second", "a@1-1>x b@1-1<y", "overlap"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c, err := orderChain(parseReceiverSpec(test.receivers), wallClock{})
			if err == nil || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("orderChain = %s, %v; want error %q", formatChain(c), err, test.wantErr)
			}
		})
	}
}

// orderChain must return the same chain whatever the order in which the system lists the
// receivers.
func TestOrderChainIgnoresRowOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 15).Draw(t, "receivers")
		linkDirections := rapid.SampledFrom([]string{"both", "next", "previous"}).Draw(t, "links")
		var spec []string
		minute := 0
		for i := range n {
			minute += rapid.IntRange(1, 9).Draw(t, "minutes attached")
			if i > 0 && rapid.IntRange(0, 9).Draw(t, "missing") == 0 {
				continue
			}
			word := fmt.Sprintf("%c@%d", 'a'+i, minute)
			if linkDirections != "next" && i > 0 {
				word += fmt.Sprintf("<%c", 'a'+i-1)
			}
			if linkDirections != "previous" {
				word += fmt.Sprintf(">%c", 'a'+i+1)
			}
			spec = append(spec, word)
		}
		clockWentBack := rapid.IntRange(0, 1).Draw(t, "clock went back") == 1
		sorted := parseReceiverSpec(strings.Join(spec, " "))
		if clockWentBack && len(spec) == n { // no breaks, so links alone determine the order
			for i := range sorted[:n/2] {
				sorted[i].Attach = mq.Timestamp{Time: sorted[i].Attach.Add(30 * time.Minute)}
			}
		}
		want, wantErr := orderChain(sorted, wallClock{})
		got, gotErr := orderChain(rapid.Permutation(sorted).Draw(t, "rows"), wallClock{})
		if (wantErr == nil) != (gotErr == nil) || wantErr == nil && formatChain(got) != formatChain(want) {
			t.Fatalf("%s (%v), sorted %s (%v)", formatChain(got), gotErr, formatChain(want), wantErr)
		}
		if wantErr == nil && len(spec) > 1 && len(want.receivers) != len(spec) {
			t.Fatalf("chain %s lacks receivers of %v", formatChain(want), spec)
		}
	})
}

// A receiver name such as AMQA100052 consists of AMQ, the journal's letter (A), a digit
// that a restore increments (1), and a five-digit number (00052). isNeighbour(a, b, 1)
// must report whether b can directly follow a. With direction -1, it reports whether b
// can directly precede a.
func TestIsNeighbour(t *testing.T) {
	tests := []struct {
		name, next string
		want       bool
	}{
		{"AMQA000008", "AMQA000009", true},
		{"AMQA000008", "AMQA000010", false},
		{"AMQA000009", "AMQA000008", false},
		{"AMQA099999", "AMQA000000", true}, // five digits wrap
		{"AMQA099999", "AMQA100000", true}, // or carry
		{"AMQA999999", "AMQA000000", true},
		{"AMQA999999", "AMQA900000", true},
		{"AMQA000099", "AMQA100100", true}, // a restore raised the digit
		{"AMQA100099", "AMQA000100", false},
		{"AMQA000008", "AMQB000009", false},
		{"AMQA000008", "X", false},
		{"", "AMQA000000", false},
	}
	for _, test := range tests {
		if got := isNeighbour(test.name, test.next, 1); got != test.want {
			t.Errorf("isNeighbour(%q, %q, 1) = %v", test.name, test.next, got)
		}
		if isNeighbour(test.next, test.name, -1) != test.want {
			t.Errorf("%s, %s: wrong result in reverse", test.next, test.name)
		}
	}
}

// isAhead reports whether a receiver name comes after another, allowing for numbers that
// wrap around. Names of different journals cannot be compared.
func TestIsAhead(t *testing.T) {
	tests := []struct {
		name, other  string
		ahead, known bool
	}{
		{"AMQA000009", "AMQA000008", true, true},
		{"AMQA000008", "AMQA000008", false, true},
		{"AMQA000008", "AMQA000009", false, true},
		{"AMQA000003", "AMQA099998", true, true}, // the number wrapped
		{"AMQA099998", "AMQA000003", false, true},
		{"AMQA000003", "AMQA999998", true, true},
		{"AMQA100044", "AMQA000099", true, true}, // the restore digit is compared first
		{"AMQA000099", "AMQA100044", false, true},
		{"AMQB000009", "AMQA000008", false, false},
		{deletedName, "AMQA000008", false, false}, // MQ's placeholder for a deleted receiver
	}
	for _, test := range tests {
		if ahead, known := isAhead(test.name, test.other); ahead != test.ahead || known != test.known {
			t.Errorf("isAhead(%q, %q) = %v, %v", test.name, test.other, ahead, known)
		}
	}
}

// Two names are never both ahead of each other, and a name's direct successor is ahead of
// it.
func TestIsAheadProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := rapid.StringMatching("AMQ[AB][0-9]{6}")
		a, b := draw.Draw(t, "a"), draw.Draw(t, "b")
		aIsAhead, _ := isAhead(a, b)
		bIsAhead, _ := isAhead(b, a)
		if aIsAhead && bIsAhead {
			t.Fatalf("%s and %s: each is ahead", a, b)
		}
		if isNeighbour(a, b, 1) && !bIsAhead {
			t.Fatalf("%s comes right after %s and is not ahead", b, a)
		}
	})
}
