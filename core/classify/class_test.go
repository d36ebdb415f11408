package classify

import "testing"

func TestClassString(t *testing.T) {
	for class, want := range map[Class]string{Unknown: "unknown", Display: "display", Change: "change", Release: "release", Never: "never", Never + 9: "never"} {
		if class.String() != want {
			t.Errorf("%d: %s", class, class)
		}
	}
}
