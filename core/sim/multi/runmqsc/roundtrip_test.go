package runmqsc

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// For a random object with random attributes, DISPLAY ALL shows every attribute that
// DEFINE set, and a DEFINE built from that output creates an identical object.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		classes := slices.DeleteFunc(objects.Classes(), func(c *objects.Class) bool { return c.Kind == objects.QueueManager })
		class := rapid.SampledFrom(classes).Draw(rt, "class")
		subtype := ""
		if class.Selector != "" { // the class has subtypes, as channels have with CHLTYPE
			subtype = rapid.SampledFrom(slices.Sorted(maps.Keys(class.Default))).Draw(rt, "type")
		}
		fake := newFakeManager("9.4.2")
		params, want := drawAttributes(rt, class, subtype)
		reply := runAndParse(rt, fake, definePrefix(class, subtype, "A")+params)
		if len(reply.Messages) != 1 || !reply.Messages[0].Is(class.CreatedID) {
			rt.Fatalf("%s: want the object to be created, got: %v", params, reply.Messages)
		}
		displayCommand := "DISPLAY " + class.MQSC
		if class.Kind == objects.ClientChannel {
			displayCommand = "DISPLAY CHANNEL"
		}
		shown := runAndParse(rt, fake, displayCommand+"(A) ALL")
		if len(shown.Objects) != 1 {
			rt.Fatalf("want one displayed object, got: %v", shown)
		}
		redefinition := ""
		for _, displayed := range shown.Objects[0].Attributes[1:] { // the first attribute is the object's name
			if value, set := want[displayed.Name]; set && (value != displayed.Value && !displayed.Bare) {
				rt.Fatalf("%s is %q, not %q", displayed.Name, displayed.Value, value)
			}
			delete(want, displayed.Name)
			attribute, ok := class.Attribute(defaultLevel, displayed.Name)
			if ok && !attribute.ReadOnly {
				redefinition += " " + formatParam(attribute, displayed)
			}
		}
		if len(want) > 0 {
			rt.Fatalf("DISPLAY did not show these attributes: %v", want)
		}
		if reply := runAndParse(rt, fake, definePrefix(class, subtype, "B")+redefinition); !reply.Messages[0].Is(class.CreatedID) {
			rt.Fatalf("%s: want the copy to be created, got: %v", redefinition, reply.Messages)
		}
		first, _ := fake.Object(engine.Ref{Kind: class.Kind, Name: "A"})
		second, _ := fake.Object(engine.Ref{Kind: class.Kind, Name: "B"})
		if diff := cmp.Diff(first.Attributes, second.Attributes); diff != "" {
			rt.Fatal(diff)
		}
	})
}

// definePrefix returns the start of a DEFINE command. subtype is the value of CHLTYPE or
// AUTHTYPE, or "".
func definePrefix(class *objects.Class, subtype, name string) string {
	switch {
	case class.Kind == objects.ClientChannel:
		return "DEFINE CHANNEL(" + name + ") CHLTYPE(CLNTCONN)"
	case subtype != "":
		return "DEFINE " + class.MQSC + "(" + name + ") " + class.Selector + "(" + subtype + ")"
	}
	return "DEFINE " + class.MQSC + "(" + name + ")"
}

// drawAttributes chooses random attributes. It returns them as parameters for DEFINE, and
// as the values that DISPLAY must show.
func drawAttributes(rt *rapid.T, class *objects.Class, subtype string) (string, map[string]string) {
	params, want := "", map[string]string{}
	// The text has no parentheses, except for an optional balanced pair at the end.
	textGen := rapid.StringMatching(`[!-'*-~äß€ ]{0,32}(\([a-z ]{0,9}\))?`)
	for _, a := range class.DisplayAttributes(defaultLevel, map[string]string{class.Selector: subtype}) {
		if a.ReadOnly || !rapid.Bool().Draw(rt, a.Name) {
			continue
		}
		value := ""
		switch {
		case a.Type == objects.Flag:
			word := rapid.SampledFrom(a.Keywords).Draw(rt, "word")
			want[word] = ""
			params += " " + word
			continue
		case a.Keywords != nil:
			value = rapid.SampledFrom(a.Keywords).Draw(rt, "value")
		case a.Type == objects.Number:
			value = rapid.SampledFrom([]string{"20", "7"}).Draw(rt, "value")
			if a.Min > 7 || a.Max < 20 { // one of the sample values is out of range
				continue
			}
		case a.Type == objects.List:
			// The elements are printed on separate lines, so the value is not compared.
			params += " " + a.Name + "(A,B)"
			continue
		default:
			value = strings.TrimSpace(textGen.Draw(rt, "text"))
			// A value enclosed in quotes is indistinguishable from a quoted value.
			if len([]rune(value)) > a.Length || strings.HasPrefix(value, "'") && strings.HasSuffix(value, "'") {
				continue
			}
		}
		want[a.Name] = value
		params += " " + a.Name + "(" + mqsc.Quote(value) + ")"
	}
	return params, want
}

// formatParam formats a displayed attribute as a command parameter.
func formatParam(attribute *objects.Attribute, displayed mqsc.Attribute) string {
	switch {
	case displayed.Bare:
		return displayed.Name
	case attribute.Type == objects.List:
		return displayed.Name + "(" + strings.Join(strings.Fields(strings.ReplaceAll(displayed.Value, ",", " ")), ",") + ")"
	}
	return displayed.Name + "(" + mqsc.Quote(displayed.Value) + ")"
}

// runAndParse runs one command and parses the reply.
func runAndParse(rt *rapid.T, fake *fakeManager, command string) mqsc.Response {
	out, _ := Options{}.Run(rt.Context(), fake, "QM1", []byte(command+"\n"))
	response, err := mqsc.ParseResponse(out)
	if err != nil {
		rt.Fatalf("cannot parse the output: %v\n%s", err, out)
	}
	return response
}
