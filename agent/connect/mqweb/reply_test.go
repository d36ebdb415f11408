package mqweb

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// The z/OS layouts are those of the IBM topics "Examples of commands and their replies" and
// "Command server messages (CSQN...)". The envelope, the trailing blanks and the prefix ]
// for ! are as recorded in the tests of Zowe's MQ plugin.
var (
	displayed = []string{
		"CSQN205I   COUNT=       4, RETURN=00000000, REASON=00000000",
		"CSQM401I ]QMA1 QUEUE(ORDERS.IN      ) TYPE(QLOCAL  ) QSGDISP(QMGR   ) CURDEPTH(        7) ",
		"CSQM401I ]QMA1 QUEUE(ORDERS.OUT     ) TYPE(QLOCAL  ) QSGDISP(QMGR   ) CURDEPTH(        0) ",
		"CSQ9022I ]QMA1 CSQMDRTS ' DISPLAY QUEUE' NORMAL COMPLETION ",
	}
	noMatch = []string{
		"CSQN205I   COUNT=       3, RETURN=00000000, REASON=00000000",
		"CSQM297I ]QMA1 CSQMDRTS NO QUEUE FOUND MATCHING REQUEST CRITERIA ",
		"CSQ9022I ]QMA1 CSQMDRTS ' DISPLAY QUEUE' NORMAL COMPLETION ",
	}
	rejected = []string{
		"CSQN205I   COUNT=       4, RETURN=0000000C, REASON=00000008",
		"CSQM125I +QMA1 CSQMUQLC QLOCAL (ORDERS.OLD) QSGDISP(QMGR) WAS NOT FOUND",
		"CSQM090E +QMA1 CSQMUQLC FAILURE REASON CODE X'00D44002'",
		"CSQ9023E +QMA1 CSQMUQLC ' DELETE QLOCAL' ABNORMAL COMPLETION",
	}
	notAuthorized = []string{
		"CSQN205I   COUNT=       3, RETURN=00000020, REASON=FFFFFFFF",
		"CSQ9016E +QMA1 ' BACKUP' command request not authorized",
		"CSQ9023E +QMA1 CSQ9SCND 'BACKUP CFSTRUCT' ABNORMAL COMPLETION",
	}
	routed = [][]string{
		{"CSQN205I   COUNT=       2, RETURN=00000000, REASON=00000004", "CSQN137I !QMA1 'DISPLAY QUEUE' command accepted for CMDSCOPE(*), sent to 2"},
		memberSet("QMA2"),
		memberSet("QMA1"),
		{"CSQN205I   COUNT=       2, RETURN=00000000, REASON=00000000", "CSQN122I !QMA1 'DISPLAY QUEUE' command for CMDSCOPE(*) normal completion"},
	}
)

func memberSet(name string) []string {
	return []string{
		"CSQN205I   COUNT=       4, RETURN=00000000, REASON=00000004",
		"CSQN121I !QMA1 'DISPLAY QUEUE' command responses from " + name,
		"CSQM401I !" + name + " QUEUE(ORDERS.IN) TYPE(QLOCAL) QSGDISP(QMGR)",
		"CSQ9022I !" + name + " CSQMDRTS ' DISPLAY QUEUE' NORMAL COMPLETION",
	}
}

// envelope returns a response with one element for each text, all with the same code.
func envelope(completionCode int, texts ...[]string) string {
	var elements []any
	for _, text := range texts {
		elements = append(elements, map[string]any{"completionCode": completionCode, "reasonCode": 0, "text": text})
	}
	body, _ := json.Marshal(map[string]any{"commandResponse": elements, "overallCompletionCode": completionCode, "overallReasonCode": completionCode / 2 * 3008})
	return string(body)
}

func TestParseReply(t *testing.T) {
	for name, test := range map[string]struct {
		body    string
		objects int
		failure string
	}{
		"objects":                       {body: envelope(0, displayed), objects: 2},
		"no match":                      {body: envelope(0, noMatch)},
		"failure":                       {body: envelope(2, rejected), failure: "CSQM125I"},
		"failure with code 0":           {body: envelope(0, rejected), failure: "CSQM125I"},
		"CMDSCOPE in several elements":  {body: envelope(0, routed...), objects: 2},
		"CMDSCOPE in one element":       {body: envelope(0, slices.Concat(routed...)), objects: 2},
		"CMDSCOPE with a failed member": {body: envelope(0, routed[0], routed[1], notAuthorized, routed[3]), objects: 1, failure: "CSQ9016E"},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := parseReply([]byte(test.body))
			if err != nil {
				t.Fatal(err)
			}
			failure := ""
			if r.failure != nil {
				failure = r.failure.ID + " " + r.failure.Text
			}
			if (failure == "") != (test.failure == "") || !strings.Contains(failure, test.failure) {
				t.Errorf("failure %q, want %q", failure, test.failure)
			}
			if parsed, err := mqsc.ParseResponse(r.Body); err != nil || len(parsed.Objects) != test.objects {
				t.Errorf("%d objects, %v; want %d in\n%s", len(parsed.Objects), err, test.objects, r.Body)
			}
		})
	}
}

func TestIncompleteReplyIsAnError(t *testing.T) {
	bodies := []string{`{}`, `{"commandResponse":[]}`, `<html>`, envelope(0, []string{"CSQN205I   COUNT="})}
	complete := envelope(0, routed...)
	for n := range len(complete) {
		bodies = append(bodies, complete[:n])
	}
	for _, messages := range [][]string{displayed, rejected, slices.Concat(routed...)} {
		for n := range messages {
			bodies = append(bodies, envelope(0, messages[:n]))
			if !strings.HasPrefix(messages[n], setHeader) {
				bodies = append(bodies, envelope(0, slices.Delete(slices.Clone(messages), n, n+1)))
			}
		}
	}
	for n := 1; n < len(routed); n++ {
		bodies = append(bodies, envelope(0, slices.Delete(slices.Clone(routed), n, n+1)...))
	}
	for _, body := range bodies {
		if _, err := parseReply([]byte(body)); err == nil {
			t.Errorf("accepted %s", body)
		}
	}
}

// An accepted reply has at least the announced number of messages, and no set that
// failed unless the reply reports a failure.
func FuzzParseReply(f *testing.F) {
	for _, seed := range []string{envelope(0, displayed), envelope(0, routed...), envelope(2, rejected), envelope(2, []string{"AMQ8147E: not found."})} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := parseReply(body)
		if err != nil {
			return
		}
		parsed, _ := mqsc.ParseReplies(r.Body)
		announced := 0
		for _, set := range parsed.Sets {
			announced += set.Count
			if !set.Succeeded() && r.failure == nil {
				t.Errorf("set %v is not reported as a failure", set)
			}
		}
		if parsed.More || len(parsed.Sets) == 0 || strings.Count(string(r.Body), "\n") < announced {
			t.Errorf("accepted an incomplete reply:\n%s", r.Body)
		}
	})
}

// A name is rejected, or is exactly one segment of the path.
func FuzzCommandPath(f *testing.F) {
	for _, seed := range []string{"QM1", "A/B.C%2F", "Q#$@", "..", "../login", "a?b", "a b", "QM1\n", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, name string) {
		path, err := commandPath(name)
		if err != nil {
			return
		}
		u, err := url.Parse("https://host" + path)
		if err != nil {
			t.Fatal(err)
		}
		segments := strings.Split(u.EscapedPath(), "/")
		if len(segments) != 6 || segments[5] != "mqsc" || strings.Contains(segments[4], ".") || u.RawQuery != "" || u.Fragment != "" {
			t.Fatalf("%q has the path %s", name, u.EscapedPath())
		}
		if decoded, _ := url.PathUnescape(segments[4]); decoded != name || name == "." || name == ".." {
			t.Errorf("%q is sent as %q", name, decoded)
		}
	})
}
