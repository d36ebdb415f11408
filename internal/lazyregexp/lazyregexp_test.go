package lazyregexp

import "testing"

func panics(f func()) (panicked bool) {
	defer func() { panicked = recover() != nil }()
	f()
	return false
}

func TestInvalidPattern(t *testing.T) {
	if !panics(func() { New(`(`) }) {
		t.Error("New accepts an invalid pattern in a test")
	}
	inTest = false
	t.Cleanup(func() { inTest = true })
	var r *Regexp
	if panics(func() { r = New(`(`) }) {
		t.Fatal("New compiles the pattern outside a test")
	}
	if !panics(func() { r.MatchString("") }) {
		t.Error("the first use accepts an invalid pattern")
	}
}
