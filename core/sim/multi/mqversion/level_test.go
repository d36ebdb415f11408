package mqversion

import "testing"

func TestParse(t *testing.T) {
	for text, want := range map[string]Level{
		"9.4": {9, 4, 0, 0}, "9.3.2": {9, 3, 2, 0}, "9.1.0.25": {9, 1, 0, 25}, "7.5.0.9": {7, 5, 0, 9}, "10.0.0.0": {10, 0, 0, 0},
	} {
		if got, err := Parse(text); err != nil || got != want {
			t.Errorf("Parse(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "9", "9.", "9.x", "9.4.0.0.1", "-9.4", "9.+4", "9.100"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) = %v, want an error", text, got)
		}
	}
}

// A 9.4.2 queue manager reports CMDLEVEL(942) and VERSION(09040200).
func TestFormats(t *testing.T) {
	l := Level{9, 4, 2, 0}
	if l.CommandLevel() != 942 || l.Digits() != "09040200" || l.String() != "9.4.2.0" || l.Product() != "IBM MQ" || !l.HasSeveritySuffix() {
		t.Errorf("unexpected command level %v, digits %v, version %v, product %v or severity suffix %v", l.CommandLevel(), l.Digits(), l, l.Product(), l.HasSeveritySuffix())
	}
	if old := (Level{8, 0, 0, 15}); old.Product() != "WebSphere MQ" || old.HasSeveritySuffix() || old.CommandLevel() != 800 {
		t.Errorf("unexpected product %v, severity suffix %v or command level %v for 8.0", old.Product(), old.HasSeveritySuffix(), old.CommandLevel())
	}
}

func TestAtLeast(t *testing.T) {
	l := Level{9, 3, 2, 0}
	for _, test := range []struct {
		version, release, modification int
		want                           bool
	}{{9, 3, 2, true}, {9, 3, 3, false}, {9, 2, 9, true}, {8, 9, 9, true}, {9, 4, 0, false}, {10, 0, 0, false}} {
		if l.AtLeast(test.version, test.release, test.modification) != test.want {
			t.Errorf("%v.AtLeast(%d, %d, %d) = %t, want %t", l, test.version, test.release, test.modification, !test.want, test.want)
		}
	}
}
