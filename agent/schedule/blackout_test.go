package schedule

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/policies"
)

func TestCheckBlackouts(t *testing.T) {
	blackout := func(from, to string) string { return fmt.Sprintf("\nblackout {\nfrom = %q\nto = %q\n}\n", from, to) }
	for settings, wantError := range map[string]bool{
		`cron = "0 2 * * *"` + blackout("01:00", "03:00"):                              true, // although it moves to 03:00 once a year
		`cron = "0 3 * * *"` + blackout("01:00", "03:00"):                              false,
		`cron = "* * * * *"` + blackout("06:00", "18:00") + blackout("18:00", "06:00"): true,
		`cron = "0 2 * * *"` + blackout("2000-01-01", "2999-01-01"):                    false,
		"cron = \"0 2 * * sun\"\nblackout { days = [\"sun\"] }\n":                      true,
		"cron = \"0 2 1 * *\"\nblackout { days = [\"thu\", \"sun\"] }\n":               false,
	} {
		file := filepath.Join(t.TempDir(), "nightly.hcl")
		text := "policy \"nightly\" {\nextends = \"conservative\"\nschedule {\n" + settings + "timezone = \"Europe/Berlin\"\n}\n}\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := policies.Load(policies.Checks{Blackouts: CheckBlackouts}, file); (err != nil) != wantError {
			t.Errorf("%s: error %v, want an error: %v", settings, err, wantError)
		}
	}
}
