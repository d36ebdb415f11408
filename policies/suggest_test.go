package policies

import (
	"testing"
)

func TestSuggest(t *testing.T) {
	known := []string{"conservative", "fast-startup", "aggressive"}
	for word, want := range map[string]string{
		"Conservative": `did you mean "conservative"?`,
		"fast_startup": `did you mean "fast-startup"?`,
		"agressive":    `did you mean "aggressive"?`,
		"xyz":          "expected one of aggressive, conservative, fast-startup",
	} {
		if got := suggest(word, known); got != want {
			t.Errorf("suggest(%q) = %q, want %q", word, got, want)
		}
	}
	if got := suggest("x", nil); got != "none is defined" {
		t.Errorf("suggest without candidates: %q", got)
	}
}
