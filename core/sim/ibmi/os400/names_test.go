package os400

import (
	"testing"

	"pgregory.net/rapid"
)

// incrementName generates the next receiver name by counting in the last five or six
// digits. restoredName generates the name of the receiver that is attached when a journal
// is restored, by incrementing the sixth digit from the end (or the first digit of a
// shorter number). Both append 0001 to a name without trailing digits.
func TestNextName(t *testing.T) {
	for _, c := range []struct {
		name, wantFiveDigits, wantSixDigits string
	}{
		{"AMQA000000", "AMQA000001", "AMQA000001"},
		{"AMQA000009", "AMQA000010", "AMQA000010"},
		{"AMQA099999", "AMQA000000", "AMQA100000"},
		{"AMQA999999", "AMQA900000", "AMQA000000"},
		{"AMQA100044", "AMQA100045", "AMQA100045"},
		{"RCV0001", "RCV0002", "RCV0002"},
		{"RCV9999", "RCV0000", "RCV0000"},
		{"RECEIVERS", "RECEIV0001", "RECEIV0001"},
	} {
		if got := incrementName(c.name, 5); got != c.wantFiveDigits {
			t.Errorf("after %s: %s, want %s", c.name, got, c.wantFiveDigits)
		}
		if got := incrementName(c.name, 6); got != c.wantSixDigits {
			t.Errorf("after %s with six digits: %s, want %s", c.name, got, c.wantSixDigits)
		}
	}
	for name, want := range map[string]string{"AMQA000044": "AMQA100044", "AMQA900001": "AMQA000001", "RCVA0003": "RCVA1003", "X": "X0001"} {
		if got := restoredName(name); got != want {
			t.Errorf("restored after %s: %s, want %s", name, got, want)
		}
	}
}

func TestGeneratedNamesAreValid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[A-Z]{1,4}[A-Z0-9]{0,6}`).Draw(t, "name")
		for _, next := range []string{incrementName(name, 5), incrementName(name, 6), restoredName(name)} {
			if checkName(next) != nil || next == name {
				t.Fatalf("after %s comes %q", name, next)
			}
		}
	})
}

func TestNamesAreChecked(t *testing.T) {
	for _, name := range []string{"", "sys1", "1SYS", "TOOLONGNAME", "A.B", "A/B", "../X"} {
		if CheckSystemName(name) == nil {
			t.Errorf("system name %q was accepted", name)
		}
	}
	fx := newFixture(t, JournalSpec{}, Settings{})
	for _, name := range []string{"", "..", "a", "A/B", "ELEVENCHARS"} {
		if fx.sys.CreateLibrary(name) == nil {
			t.Errorf("library name %q was accepted", name)
		}
	}
	fx.must(fx.sys.CreateLibrary("QMSATURN.Q"))
}
