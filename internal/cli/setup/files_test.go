package setup

import (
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
