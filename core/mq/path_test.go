package mq

import "testing"

// SplitPath, JoinPath and CleanPath treat a backslash as a separator only in Windows
// paths.
func TestPathHelpers(t *testing.T) {
	for text, want := range map[string][2]string{
		"/var/mqm/log/QM1/active":     {"/var/mqm/log/QM1", "active"},
		"/active":                     {"/", "active"},
		"active":                      {".", "active"},
		`C:\MQ\log\QM1\active`:        {`C:\MQ\log\QM1`, "active"},
		`/var/mqm/log/a\b`:            {"/var/mqm/log", `a\b`},
		"/var/mqm/log/with blank/QM1": {"/var/mqm/log/with blank", "QM1"},
	} {
		if parent, name := SplitPath(text); parent != want[0] || name != want[1] {
			t.Errorf("SplitPath(%s) = %s, %s; want %q", text, parent, name, want)
		}
	}
	if JoinPath("/a/", "b") != "/a/b" || JoinPath(`C:\a`, "b") != `C:\a\b` || CleanPath("/a//b/./") != "/a/b" || CleanPath(`C:\a\`) != `C:\a` || CleanPath("") != "" {
		t.Error("wrong result from JoinPath or CleanPath")
	}
}
