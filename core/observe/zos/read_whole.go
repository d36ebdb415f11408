package zos

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/format/mqsc"
)

// matching are the number and the kind of objects in CSQM293I, behind a prefix
// and the name of a module.
var matching = regexp.MustCompile(`(?i)(?:^|[ ])([0-9]+) +([A-Z]+)\b`)

// counted tells whether a question is one whose objects must all be there. Of
// connections of applications (DISPLAY CONN) a part is told to be one elsewhere.
func counted(question string) bool {
	words := strings.Fields(strings.ToUpper(question))
	return len(words) < 2 || !strings.HasPrefix(words[1], "CONN")
}

// cut says why an answer is only a part of what was there; empty: nothing says
// so. An answer may be by several members, or to several questions: then what
// they announce is added up, by kind.
func cut(answered *mqsc.Answered) string {
	announced, shown := map[string]int{}, map[string]int{}
	for _, reply := range answered.Replies {
		for _, message := range reply.Messages {
			switch {
			case message.Is("CSQM298"):
				return "the console showed a part only (" + message.ID + ")"
			case !message.Is("CSQM293"):
				continue
			}
			n, kind, ok := announcement(message)
			if !ok {
				return message.ID + " does not say how many objects there are"
			}
			announced[kind] += n
		}
		for _, o := range reply.Objects {
			if !generic(o) {
				shown[strings.ToUpper(o.Attributes[0].Name)]++
			}
		}
	}
	return difference(announced, shown)
}

// announcement reads CSQM293I, the last number with a word behind it: a prefix
// may look like one.
func announcement(message mqsc.Message) (n int, kind string, ok bool) {
	all := matching.FindAllStringSubmatch(message.Text, -1)
	if len(all) == 0 {
		return 0, "", false
	}
	parts := all[len(all)-1]
	n, err := strconv.Atoi(parts[1])
	return n, strings.ToUpper(parts[2]), err == nil
}

// generic tells the command, which a console shows too, from an object.
func generic(o mqsc.Object) bool {
	return len(o.Attributes) == 0 || strings.Contains(o.Attributes[0].Value, "*")
}

// difference says of which kind there are not as many objects as were announced.
// A kind that nobody announced is not counted: a layout may lack CSQM293I.
func difference(announced, shown map[string]int) string {
	var all []string
	for kind, n := range announced {
		if shown[kind] != n {
			all = append(all, fmt.Sprintf("it says that there are %d of %s, and shows %d", n, kind, shown[kind]))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// once tells whether a thing is shown for the first time. Shown again it must be
// alike, as in an answer by several members: of two that contradict each other
// nobody can say which one holds.
func once[T any](r *reader, seen map[string]T, question, name string, facts T) bool {
	before, again := seen[name]
	if !again {
		seen[name] = facts
		return true
	}
	if !reflect.DeepEqual(before, facts) {
		r.open(finding.FactsUnreadable, "%s: %s is shown twice, and not alike", question, name)
	}
	return false
}

// attributesOnce looks for an object that has two values of one attribute, as where
// the lines between two objects were lost.
func (r *reader) attributesOnce(question string, answer mqsc.Answer) {
	for _, o := range answer.Objects {
		if generic(o) {
			continue
		}
		for _, a := range o.Attributes {
			if first, _ := o.Get(a.Name); first != a.Value {
				r.open(finding.FactsUnreadable, "%s: %s of %s is shown twice, and not alike", question, a.Name, o.Attributes[0].Value)
			}
		}
	}
}

// listedOnce looks for a data set that a listing both shows and does not find, as where
// listings of two times stand together.
func (r *reader) listedOnce(asked string, listing idcams.Listing) {
	missing := slices.Sorted(slices.Values(listing.Missing))
	for _, entry := range listing.NonVSAM {
		if _, both := slices.BinarySearch(missing, entry.Name); both {
			r.open(finding.FactsUnreadable, "IDCAMS %s: %s is listed, and is not found too (IDC3012I)", asked, entry.Name)
			return
		}
	}
}

// checkReportsComplete warns about reports that lack their last line. The rows
// that are present are still used. CSQI070I is stricter: see usageRows.
func (r *reader) checkReportsComplete(name, command string, answer mqsc.Answer) {
	for _, m := range answer.Messages {
		hasEndLine := slices.ContainsFunc([]string{"CSQE280", "CSQE285", "CSQJ322", "CSQ5102"}, m.Is)
		if hasEndLine && !m.Ended() || m.Is("CSQJ370") && m.LogStatus().Total == "" {
			r.open(finding.ReportIncomplete, "%s: %s: report %s lacks its last line, so rows may be missing", name, command, m.ID)
		}
	}
}
