package qmgr

import (
	"encoding/json"
	"testing"
)

// stateExample is a valid sim.json, the file in which a simulated queue manager saves its
// state. Letter is the x in the journal name AMQxJRN, as a character code: 65 is 'A'.
const stateExample = `{"Format":1,"Name":"TEST","Library":"QMTEST","Letter":65,"Directory":"TEST","State":"RUNNING","Suspended":true,` +
	`"Applications":{"7":"PAYROLL"},"Queues":[{"Name":"A","Depth":2}]}`

func TestParseState(t *testing.T) {
	saved, err := parseState([]byte(stateExample))
	if err != nil || saved.Applications[7] != "PAYROLL" || saved.Queues[0].Depth != 2 || !saved.Suspended {
		t.Errorf("parseState = %+v, %v; want the values of stateExample", saved, err)
	}
	for _, bad := range []string{
		"", "{}",
		`{"Format":1,"Name":"A B"}`,                    // invalid name
		`{"Format":2,"Name":"TEST"}`,                   // unsupported format
		`{"Format":1,"Name":"TEST","State":"RUNNING"}`, // no library, directory or letter
		`{"Format":1,"Name":"TEST","Library":"QMTEST","Letter":65,"Directory":"TEST","State":"SLEEPING"}`,                        // unknown state
		`{"Format":1,"Name":"TEST","Library":"QMTEST","Letter":65,"Directory":"TEST","State":"ENDED NORMALLY","Suspended":true}`, // suspended but not running
		`{"Format":1,"Name":"TEST","Library":"QMTEST","Letter":33,"Directory":"TEST","State":"RUNNING"}`,                         // 33 is '!'
	} {
		if _, err := parseState([]byte(bad)); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}

// Any state that parses can be encoded and parsed again.
func FuzzParseState(f *testing.F) {
	f.Add([]byte(stateExample))
	f.Add([]byte(`{"Format":1,"Name":"TEST","Library":"QMTEST","Letter":65,"Directory":"T","State":"ENDED NORMALLY","Points":{"Media":{"Receiver":"**********"}}}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		saved, err := parseState(content)
		if err != nil {
			return
		}
		again, err := json.Marshal(&saved)
		if err == nil {
			_, err = parseState(again)
		}
		if err != nil {
			t.Fatalf("%s does not survive a round trip: %v", content, err)
		}
	})
}
