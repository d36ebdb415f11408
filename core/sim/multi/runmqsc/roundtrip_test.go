package runmqsc

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// DISPLAY ALL shows every attribute that DEFINE set, and its output defines an identical
// object.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		classes := slices.DeleteFunc(objects.Classes(), func(c *objects.Class) bool { return c.Kind == objects.QueueManager })
		class := rapid.SampledFrom(classes).Draw(rt, "class")
		kind := ""
		if class.Selector != "" {
			kind = rapid.SampledFrom(slices.Sorted(maps.Keys(class.Default))).Draw(rt, "type")
		}
		fake := newFakeManager("9.4.2")
		command, want := drawDefine(rt, class, kind)
		reply := runAndParse(rt, fake, definePrefix(class, kind, "A")+command)
		if len(reply.Messages) != 1 || !reply.Messages[0].Is(class.CreatedID) {
			rt.Fatalf("%s: unexpected messages: %v", command, reply.Messages)
		}
		show := "DISPLAY " + class.MQSC
		if class.Kind == objects.ClientChannel {
			show = "DISPLAY CHANNEL"
		}
		shown := runAndParse(rt, fake, show+"(A) ALL")
		if len(shown.Objects) != 1 {
			rt.Fatalf("unexpected DISPLAY response: %v", shown)
		}
		redefinition := ""
		for _, a := range shown.Objects[0].Attributes[1:] {
			if value, set := want[a.Name]; set && (value != a.Value && !a.Bare) {
				rt.Fatalf("%s is %q, not %q", a.Name, a.Value, value)
			}
			delete(want, a.Name)
			attribute, ok := class.Attribute(defaultLevel, a.Name)
			if ok && !attribute.ReadOnly {
				redefinition += " " + formatParam(attribute, a)
			}
		}
		if len(want) > 0 {
			rt.Fatalf("not shown: %v", want)
		}
		if reply := runAndParse(rt, fake, definePrefix(class, kind, "B")+redefinition); !reply.Messages[0].Is(class.CreatedID) {
			rt.Fatalf("%s: unexpected messages: %v", redefinition, reply.Messages)
		}
		first, _ := fake.Object(engine.Ref{Kind: class.Kind, Name: "A"})
		second, _ := fake.Object(engine.Ref{Kind: class.Kind, Name: "B"})
		if diff := cmp.Diff(first.Attributes, second.Attributes); diff != "" {
			rt.Fatal(diff)
		}
	})
}

// definePrefix returns the start of a DEFINE command.
func definePrefix(class *objects.Class, kind, name string) string {
	switch {
	case class.Kind == objects.ClientChannel:
		return "DEFINE CHANNEL(" + name + ") CHLTYPE(CLNTCONN)"
	case kind != "":
		return "DEFINE " + class.MQSC + "(" + name + ") " + class.Selector + "(" + kind + ")"
	}
	return "DEFINE " + class.MQSC + "(" + name + ")"
}

// drawDefine draws random attributes and returns them as command text and as expected
// display values.
func drawDefine(rt *rapid.T, class *objects.Class, kind string) (string, map[string]string) {
	command, want := "", map[string]string{}
	textGen := rapid.StringMatching(`[!-'*-~äß€ ]{0,32}(\([a-z ]{0,9}\))?`)
	for _, a := range class.DisplayAttributes(defaultLevel, map[string]string{class.Selector: kind}) {
		if a.ReadOnly || !rapid.Bool().Draw(rt, a.Name) {
			continue
		}
		value := ""
		switch {
		case a.Type == objects.Flag:
			word := rapid.SampledFrom(a.Keywords).Draw(rt, "word")
			want[word] = ""
			command += " " + word
			continue
		case a.Keywords != nil:
			value = rapid.SampledFrom(a.Keywords).Draw(rt, "value")
		case a.Type == objects.Number:
			value = rapid.SampledFrom([]string{"20", "7"}).Draw(rt, "value")
			if a.Min > 7 || a.Max < 20 {
				continue
			}
		case a.Type == objects.List:
			want[a.Name] = "A       ,B" // as two lines
			command += " " + a.Name + "(A,B)"
			continue
		default:
			value = strings.TrimSpace(textGen.Draw(rt, "text"))
			// A value enclosed in quotes is indistinguishable from a quoted value.
			if len([]rune(value)) > a.Length || strings.HasPrefix(value, "'") && strings.HasSuffix(value, "'") {
				continue
			}
		}
		want[a.Name] = value
		command += " " + a.Name + "(" + mqsc.Quote(value) + ")"
	}
	for name := range want {
		if name == "NAMES" {
			delete(want, name) // its elements are printed on separate lines
		}
	}
	return command, want
}

// formatParam formats a displayed attribute as a command parameter.
func formatParam(attribute *objects.Attribute, a mqsc.Attribute) string {
	switch {
	case a.Bare:
		return a.Name
	case attribute.Type == objects.List:
		return a.Name + "(" + strings.Join(strings.Fields(strings.ReplaceAll(a.Value, ",", " ")), ",") + ")"
	}
	return a.Name + "(" + mqsc.Quote(a.Value) + ")"
}

// runAndParse runs one command and parses the reply.
func runAndParse(rt *rapid.T, fake *fakeManager, command string) mqsc.Response {
	out, _ := Options{}.Run(rt.Context(), fake, "QM1", []byte(command+"\n"))
	response, err := mqsc.ParseResponse(out)
	if err != nil {
		rt.Fatalf("%v: unexpected output:\n%s", err, out)
	}
	return response
}
