package spelling

import "testing"

func TestSuggest(t *testing.T) {
	known := []string{"run", "status", "stats", "configuration", "QM1", "QM2", "QM3", "QM4"}
	for word, want := range map[string]string{
		"rnu":   `did you mean "run"?`, // a swap is one edit
		"staus": `did you mean "status" or "stats"?`,
		"qm1":   `did you mean "QM1"?`,
		"conf":  `did you mean "configuration"?`,
		"co":    "",
		"QM5":   "",
		"":      "",
	} {
		if got := Suggest(word, known); got != want {
			t.Errorf("Suggest(%q) = %q, want %q", word, got, want)
		}
	}
}
