package amqerr

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

// Template is an entry of the message catalog. In its texts, {A1}, {A2} and {C1} to {C3}
// stand for the fields of [Inserts], and {P} stands for the product name.
type Template struct {
	ID       string // such as AMQ7467, without the severity letter
	Severity byte   // I (information), W (warning), E (error), S (severe) or T (termination)
	Text     string
	// Explanation and Action follow the message in the error log. If they are empty, a
	// generic sentence is written.
	Explanation, Action string
	// Source says where the ID and its meaning come from. The wording is exact only if
	// Source says so.
	Source string
}

// Inserts are the values that replace the placeholders in a message. IBM calls the
// numbers A1 and A2 arithmetic inserts, and the strings C1 to C3 comment inserts.
type Inserts struct {
	A1, A2     int64
	C1, C2, C3 string
	// Percent, if not zero, replaces A1 and is printed with two decimals, as in AMQ5782.
	Percent float64
}

// arithInserts returns the formatted arithmetic inserts, with "" for unused ones.
func (i Inserts) arithInserts() [2]string {
	var texts [2]string
	for n, value := range []int64{i.A1, i.A2} {
		if value != 0 {
			texts[n] = fmt.Sprint(value)
		}
	}
	if percent := i.formatPercent(); percent != "" {
		texts[0] = percent
	}
	return texts
}

func (i Inserts) formatPercent() string {
	if i.Percent > 0 && i.Percent <= 100 {
		return fmt.Sprintf("%.2f", i.Percent)
	}
	return ""
}

func (i Inserts) commentInserts() [3]string { return [3]string{i.C1, i.C2, i.C3} }

// Lookup returns the template for id. It panics if there is none, because IDs are
// constants in the program.
func Lookup(id string) Template {
	i, ok := slices.BinarySearchFunc(Catalog, id, func(t Template, id string) int { return strings.Compare(t.ID, id) })
	if !ok {
		panic("message is not in the catalog: " + id)
	}
	return Catalog[i]
}

// Known reports whether id is in the catalog.
func Known(id string) bool {
	_, ok := slices.BinarySearchFunc(Catalog, id, func(t Template, id string) int { return strings.Compare(t.ID, id) })
	return ok
}

// expand substitutes the inserts into text.
func expand(text string, level mqversion.Level, inserts Inserts) string {
	a1 := inserts.formatPercent()
	if a1 == "" {
		a1 = fmt.Sprint(inserts.A1)
	}
	return strings.NewReplacer(
		"{A1}", a1, "{A2}", fmt.Sprint(inserts.A2), "{C1}", inserts.C1, "{C2}", inserts.C2, "{C3}", inserts.C3, "{P}", level.Product(),
	).Replace(text)
}

// Format returns a message as a command of the given release prints it, such as
// "AMQ8005I: IBM MQ queue manager changed."
func Format(level mqversion.Level, id string, inserts Inserts) string {
	t := Lookup(id)
	return t.prefix(level) + expand(t.Text, level, inserts)
}

// FormatWithoutID returns only the text of a message, such as "Object QL.A, type qlocal
// recreated."
func FormatWithoutID(level mqversion.Level, id string, inserts Inserts) string {
	return expand(Lookup(id).Text, level, inserts)
}

// prefix returns the start of a message, such as "AMQ8005I: ".
func (t Template) prefix(level mqversion.Level) string {
	if level.HasSeveritySuffix() {
		return t.ID + string(rune(t.Severity)) + ": "
	}
	return t.ID + ": "
}
