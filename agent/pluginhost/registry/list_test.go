//go:build unix

package registry

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each kind of unusable plugin file is listed with its state and reason, and is not
// started. The keys of the table are the plugin names; "journal" is the name of a
// built-in plugin, and the names from "Upper" onwards are invalid. The fixture is defined
// in fixture_test.go.
func TestListUnusableFiles(t *testing.T) {
	fx := newFixture(t)
	script := fx.installScript("model", "1.0") // a valid plugin for the cases to link to
	outside := t.TempDir()
	for name, test := range map[string]struct {
		create func(path string) error
		want   State
		reason string
	}{
		"journal":  {func(p string) error { return os.Link(script, p) }, ShadowsBuiltIn, "built-in"},
		"dir":      {func(p string) error { return os.Mkdir(p, 0o755) }, Broken, "not a regular file"},
		"noexec":   {func(p string) error { return os.WriteFile(p, nil, 0o644) }, NotExecutable, "chmod +x"},
		"writable": {func(p string) error { return writeScriptWithMode(p, 0o757) }, WorldWritable, "is world-writable"},
		"badlink":  {func(p string) error { return os.Symlink("gone", p) }, Broken, "dangling"},
		"loop":     {func(p string) error { return os.Symlink(filepath.Base(p), p) }, Broken, ""},
		"linked":   {func(p string) error { return os.Symlink(script, p) }, NotLocked, "not in"},
		"exposed": {func(p string) error { // link to a valid file in a world-writable directory
			target := filepath.Join(outside, "everybody")
			return errors.Join(os.Mkdir(target, 0o755), os.Chmod(target, os.ModeSticky|0o777), writeScriptWithMode(filepath.Join(target, "x"), 0o755),
				os.Symlink(filepath.Join(target, "x"), p))
		}, WorldWritable, "everybody"},
		"device":                   {func(p string) error { return os.Symlink("/dev/null", p) }, Broken, "not a regular file"},
		"Upper":                    {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "lower-case"},
		"1st":                      {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "start with a letter"},
		"":                         {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "must not be empty"},
		"a.sh":                     {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "lower-case"},
		"a\x1b[2Jb\n\u202e":        {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "lower-case"},
		"\xff":                     {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "lower-case"},
		strings.Repeat("long", 20): {func(p string) error { return writeScriptWithMode(p, 0o755) }, Broken, "at most 64"},
	} {
		fx.must(test.create(fx.path(name)))
		e := fx.listEntry(name)
		if e.State != test.want || !strings.Contains(e.Reason, test.reason) || e.Version != "" {
			t.Errorf("%q: %+v, want %s because of %q", name, e, test.want, test.reason)
		}
		if strings.ContainsAny(e.Reason, "\x1b\n\u202e") {
			t.Errorf("%q: the reason has control characters: %q", name, e.Reason)
		}
		if name == "journal" {
			continue // this name starts the built-in plugin
		}
		if err := fx.startAndStop(name); err == nil {
			t.Errorf("%q was started", name)
		}
		if _, err := fx.Lock(t.Context(), name, false, nil); test.want != NotLocked {
			fx.assertRefused(err, e.State)
		}
	}
	if list, _ := fx.List(); len(list) != 17 { // the cases above and "model"
		t.Errorf("List returned %d entries, want 17", len(list))
	}
}

// writeScriptWithMode writes an empty shell script with exactly the given mode.
func writeScriptWithMode(path string, mode os.FileMode) error {
	return errors.Join(os.WriteFile(path, []byte("#!/bin/sh\n"), 0o600), os.Chmod(path, mode))
}
