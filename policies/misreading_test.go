package policies

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func loadTextWith(t *testing.T, checks Checks, text string) (*Configuration, error) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "site.hcl")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(checks, name)
}

func TestMinutesAloneAreRefusedWhereverAWindowIsWritten(t *testing.T) {
	places := []string{
		`recovery_window = %q`,
		`task "archive" "extents" { recovery_window = %q }`,
		`target "QM1" { recovery_window = %q }`,
	}
	isRefused := map[string]bool{"0s": false, "180s": false, "1h5m": false, "5m30s": false, "3ms": false, " 3m": true}
	for minutes := range 35 {
		isRefused[fmt.Sprintf("%dm", minutes)] = minutes < 30
	}
	for _, place := range places {
		for value, want := range isRefused {
			_, err := loadTextWith(t, Checks{}, "policy \"p\" {\nextends = \"conservative\"\n"+fmt.Sprintf(place, value)+"\n}\n")
			if got := err != nil && strings.Contains(err.Error(), "ambiguous duration"); got != want {
				t.Errorf(place+": got the error %v", value, err)
			}
		}
	}
}

func TestStorePathsThatWouldBecomeAFolder(t *testing.T) {
	for path, isRefused := range map[string]bool{
		"~": true, "~/vault": true, "~mqm/vault": true, "$HOME/vault": true, "%APPDATA%/vault": true,
		"nas:/export/mq": true, "mqm@nas:vault": true, "10.0.0.5:/mq": true, "s3://logs": true, "file:///mq/vault": true,
		"backup/$USER": true, " /backup": true, `\\nas\mq`: runtime.GOOS != "windows",
		"D:/vault": false, `d:\vault`: false, "/mq/vault": false, "../vault": false, "./~/vault": false, "vault~": false, "/mq/a:b": false,
	} {
		_, err := loadTextWith(t, Checks{}, fmt.Sprintf("store \"s\" {\nkind = \"directory\"\npath = %q\n}\n", path))
		if (err != nil) != isRefused {
			t.Errorf("%s: got the error %v", path, err)
		}
	}
}
