package notify

import "testing"

// The reader of a message does not have the locale of the agent.
func TestExcerptKeepsLetters(t *testing.T) {
	t.Setenv("LC_ALL", "C")
	const want = `Müller 監査\x40here \x3cb> \u202e\xff`
	if got := excerpt("Müller 監査@here <b> \u202e\xff"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
