package transcript

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// Blocks of agent state (HOLD, NOTE, STORE or HISTORY) carry mqhk's own data, and a
// missing HOLD block means that no segment is protected by a hold. If a typo would cause
// such a block to be ignored, it must therefore be a syntax error.
//
// A block starts with the line ">>> LANGUAGE QUEUE-MANAGER: query". The lines "a" and "b"
// stand for its body.
func TestIgnoredAgentBlocksAreErrors(t *testing.T) {
	const declared = ">>> QMGR ORDERS ibmi\n>>> QSG QSG1 zos\n>>> MEMBER QM01 QSG1 active\n"
	tests := map[string]struct {
		text string
		line int    // line of the expected error, counting the three declarations; 0 means no error
		want string // part of the message
	}{
		"query spelled out":                          {">>> HOLD ORDERS: holds\na\n", 0, ""},
		"query in other case and spacing":            {">>> HOLD ORDERS:   Holds \na\n", 0, ""},
		"query omitted":                              {">>> HOLD ORDERS\n>>> NOTE ORDERS\n>>> STORE ORDERS\n>>> HISTORY ORDERS\n", 0, ""},
		"STORE, NOTE and HISTORY with their queries": {">>> STORE ORDERS: manifests\n>>> NOTE ORDERS: notes\n>>> HISTORY ORDERS: segments\n", 0, ""},
		"hold on a member":                           {">>> HOLD QM01: holds\na\n", 0, ""},
		"hold on a group":                            {">>> HOLD QSG1: holds\na\n", 0, ""},
		"comment after the query":                    {">>> HOLD ORDERS: holds # all\na\n", 0, ""},
		"identical block twice":                      {">>> HOLD ORDERS: holds\na\n\n>>> HOLD ORDERS\na\n", 0, ""},
		"two queue managers":                         {">>> HOLD ORDERS: holds\na\n>>> HOLD QM01: holds\nb\n", 0, ""},
		"MQSC block of an undeclared name":           {">>> MQSC orders: DISPLAY QMSTATUS\na\n", 0, ""},
		"misspelt holds query":                       {">>> HOLD ORDERS: hold\na\n", 4, `unknown query HOLD ORDERS: hold would be ignored; the query must be "holds"`},
		"comment without space":                      {">>> HOLD ORDERS: holds #all\na\n", 4, `unknown query HOLD ORDERS: holds #all`},
		"query of another language":                  {">>> STORE ORDERS: notes\na\n", 4, `the query must be "manifests"`},
		"misspelt notes query":                       {">>> NOTE ORDERS: note\na\n", 4, `the query must be "notes"`},
		"wrong history query":                        {">>> HISTORY ORDERS: receivers\na\n", 4, `the query must be "segments"`},
		"misspelt query in an ERROR block":           {">>> ERROR HOLD ORDERS: hold\na\n", 4, `the query must be "holds"`},
		"name in the wrong case":                     {">>> HOLD orders: holds\na\n", 4, "HOLD of orders, which no QMGR, QSG or MEMBER line declares, would be ignored; did you mean ORDERS?"},
		"undeclared queue manager":                   {">>> STORE PAYROLL\na\n", 4, "STORE of PAYROLL, which no QMGR"},
		"two different blocks":                       {">>> HOLD ORDERS: holds\na\n>>> HOLD ORDERS: holds\nb\n", 6, "HOLD ORDERS appears twice"},
		"two blocks, one empty":                      {">>> HOLD ORDERS\n>>> HOLD ORDERS: holds\nb\n", 5, "HOLD ORDERS appears twice"},
		"two blocks, one failed":                     {">>> HOLD ORDERS: holds\na\n>>> ERROR HOLD ORDERS: holds\na\n", 6, "HOLD ORDERS appears twice"},
		"third block differs":                        {">>> NOTE ORDERS\na\n>>> NOTE ORDERS\na\n>>> NOTE ORDERS: notes\nb\n", 8, "NOTE ORDERS appears twice"},
		"two different BASE64 blocks":                {">>> HOLD ORDERS BASE64\nYQo=\n>>> HOLD ORDERS BASE64\nYgo=\n", 6, "HOLD ORDERS appears twice"},
		"same body as text and BASE64":               {">>> HOLD ORDERS\na\n>>> HOLD ORDERS BASE64\nYQo=\n", 0, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := parseText(declared+test.text, nil)
			var syntax *SyntaxError
			switch {
			case test.line == 0 && err != nil:
				t.Errorf("unexpected error: %v", err)
			case test.line > 0 && (!errors.As(err, &syntax) || syntax.Line != test.line || !strings.Contains(err.Error(), test.want)):
				t.Errorf("error %v, want line %d and %q", err, test.line, test.want)
			}
		})
	}
}

// WriteTo fails for a HOLD block of a queue manager that the transcript does not declare.
func TestWriteToRejectsIgnoredAgentBlocks(t *testing.T) {
	transcript := &Transcript{entries: []entry{&block{language: mq.Hold, manager: "ORDERS", text: "holds"}}}
	var out strings.Builder
	if n, err := transcript.WriteTo(&out); err == nil || n != 0 || !strings.Contains(err.Error(), "HOLD of ORDERS") {
		t.Errorf("WriteTo returned %v and wrote %q; want an error about the HOLD block and no output", err, out.String())
	}
}

// Parse rejects conflicting responses to a query for agent state, such as holds, so the
// recorder keeps only one version: a failure wins over a response, and a later response
// over an earlier one.
func TestRecorderKeepsOneAgentResponse(t *testing.T) {
	q := mq.Query{Language: mq.Hold, QueueManager: "QM1", Text: "holds"}
	other := mq.Query{Language: mq.Hold, QueueManager: "QM1", Text: "others"}
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	respond := func(text string) reply { return reply{q: q, body: []byte(text), at: at} }
	failed := reply{q: q, err: &mq.QueryError{Query: q, Body: []byte("gone\n")}}
	for name, test := range map[string]struct {
		replies []reply
		want    []string
	}{
		"holds changed":        {[]reply{respond("a\n"), respond("b\n")}, []string{`HOLD QM1: holds "b\n"`}},
		"holds did not change": {[]reply{respond("a\n"), respond("a\n")}, []string{`HOLD QM1: holds "a\n"`, `HOLD QM1: holds "a\n"`}},
		"one query failed":     {[]reply{respond("a\n"), failed, respond("b\n")}, []string{`ERROR HOLD QM1: holds "gone\n"`}},
		"empty response to an unknown query is dropped": {[]reply{{q: other}, respond("b\n")}, []string{`HOLD QM1: holds "b\n"`}},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewRecorder(&fakeQuerier{replies: test.replies}, []mq.Target{{Name: "QM1", Platform: mq.IBMi}})
			for _, reply := range test.replies {
				_, _ = r.Query(t.Context(), reply.q)
			}
			reparsed, err := parseText(canonicalText(t, r.Transcript()), nil)
			if err != nil {
				t.Fatal(err)
			}
			got := slices.DeleteFunc(dumpEntries(reparsed), func(line string) bool { return !strings.Contains(line, "HOLD") })
			if !slices.Equal(got, test.want) {
				t.Errorf("recorded HOLD blocks = %q, want %q", got, test.want)
			}
		})
	}
}

// A transcript has agent state if it has a HOLD, NOTE, STORE or HISTORY block, even an
// empty one.
func TestHasAgentState(t *testing.T) {
	for text, want := range map[string]bool{
		">>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n>>> MQSC QSG1: DISPLAY GROUP\na\n": false,
		">>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n>>> NOTE QMA1: notes\nID\n":        true,
		">>> QSG QSG1 zos\n>>> HOLD QSG1\n":                                                true,
	} {
		parsed, err := Parse("t", strings.NewReader(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := parsed.HasAgentState(); got != want {
			t.Errorf("HasAgentState of %q = %v, want %v", text, got, want)
		}
	}
}
