package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestLocalZone(t *testing.T) {
	for _, test := range []struct{ name, tz, link, file, want string }{
		{"nothing", "", "", "", "UTC"},
		{"TZ first", ":Asia/Tokyo", "/usr/share/zoneinfo/Europe/Berlin", "", "Asia/Tokyo"},
		{"TZ is a path", "/usr/share/zoneinfo/Asia/Tokyo", "", "", "Asia/Tokyo"},
		{"TZ is a POSIX rule", "CET-1CEST,M3.5.0,M10.5.0", "", "", "UTC"},
		{"TZ is Local", "Local", "", "", "UTC"},
		{"link", "", "../usr/share/zoneinfo/posix/Europe/Berlin", "Asia/Tokyo\n", "Europe/Berlin"},
		{"TZ names the link", ":/etc/localtime", "/usr/share/zoneinfo/Europe/Berlin", "", "Europe/Berlin"},
		{"file", "", "", "Asia/Tokyo\n", "Asia/Tokyo"},
	} {
		t.Run(test.name, func(t *testing.T) {
			etc := t.TempDir()
			if test.link != "" {
				if err := os.Symlink(test.link, filepath.Join(etc, "localtime")); err != nil {
					t.Skip(err)
				}
			}
			if err := os.WriteFile(filepath.Join(etc, "timezone"), []byte(test.file), 0o600); err != nil {
				t.Fatal(err)
			}
			if got := localZone(test.tz, etc); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestRemoveKeepsFilesOfOtherProcesses(t *testing.T) {
	parent := filepath.Join(t.TempDir(), "new")
	estate, config := filepath.Join(parent, "a", "estate"), filepath.Join(parent, "config")
	var created createdPaths
	if err := errors.Join(
		created.mkdirTree(estate), created.mkdirAll(config), created.writeFile(filepath.Join(config, "site.hcl"), ""),
		os.WriteFile(filepath.Join(estate, "log"), nil, 0o600), os.WriteFile(filepath.Join(parent, "other"), nil, 0o600),
	); err != nil {
		t.Fatal(err)
	}
	if err := created.mkdirTree(parent); !errors.Is(err, fs.ErrExist) {
		t.Errorf("mkdirTree of an existing directory: %v", err)
	}
	if err := created.remove(); err == nil {
		t.Error("remove did not report the remaining directory")
	}
	if entries, err := os.ReadDir(parent); err != nil || len(entries) != 1 || entries[0].Name() != "other" {
		t.Errorf("%v remain (%v), want only the file other", entries, err)
	}
}
