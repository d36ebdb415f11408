package mq

import "testing"

func TestParsePlatform(t *testing.T) {
	for word, want := range map[string]Platform{"ibmi": IBMi, "IBMi": IBMi, "multiplatforms": Multiplatforms, "ZOS": ZOS} {
		if got, err := ParsePlatform(word); err != nil || got != want {
			t.Errorf("ParsePlatform(%q) = %s, %v; want %s", word, got, err, want)
		}
	}
	for _, word := range []string{"", "i", "linux", "z/os"} {
		if got, err := ParsePlatform(word); err == nil {
			t.Errorf("ParsePlatform(%q) = %s, want an error", word, got)
		}
	}
}

// A pattern has the form platform/name, is case-sensitive and may contain the wildcards *
// and ?.
func TestTargetMatches(t *testing.T) {
	target := Target{Name: "ORDERS.EU", Platform: IBMi}
	if target.String() != "ibmi/ORDERS.EU" {
		t.Errorf("String = %q", target)
	}
	for pattern, want := range map[string]bool{
		"ibmi/*": true, "*/*": true, "*/ORDERS*": true, "ibmi/ORDERS.EU": true, "ibmi/ORDERS.??": true,
		"*": false, "ibmi": false, "zos/*": false, "ibmi/ORDERS": false, "ibmi/orders.eu": false, "ibmi/[": false, "": false,
	} {
		if target.Matches([]string{pattern}) != want {
			t.Errorf("Matches(%q) = %t", pattern, !want)
		}
	}
	if target.Matches(nil) || !target.Matches([]string{"zos/*", "ibmi/*"}) {
		t.Error("Matches must report whether any of the patterns matches")
	}
}
