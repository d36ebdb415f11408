package alarms

import (
	"io"
	"net/http"
	"regexp"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The metrics and the dashboard show the last good backup, or that backups are not reported.
func TestViewsOfLastBackup(t *testing.T) {
	testrun.Integration(t)
	inst := newInstallation(t)
	inst.run(0, "run", "--target", "PAYMENTS", "--target", "ORDERS", "--fail-on", "never")
	inst.run(0, "sim", "advance", "10m")
	inst.run(0, "run", "--target", "PAYMENTS", "--fail-on", "never")
	status := inst.run(0, "status", "PAYMENTS", "--format", "json", "--fail-on", "never")
	started := regexp.MustCompile(`"observed": "(.*)"`).FindStringSubmatch(status)[1]
	inst.run(0, "sim", "advance", "90m")
	inst.run(0, "note", "backup-done", "PAYMENTS", "--started", started)

	base := inst.startAgent()
	for path, pattern := range map[string]string{
		"/metrics":          `last_backup_timestamp_seconds{target="ORDERS"} 0\n.*last_backup_timestamp_seconds{target="PAYMENTS"} 1\.\d+e\+09`,
		"/":                 `last good: 1h30m ago`,
		"/targets/PAYMENTS": `The last good backup was started 1h30m ago`,
		"/targets/ORDERS":   `Backups are not reported`,
	} {
		response, err := http.Get(base + path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if !regexp.MustCompile(pattern).Match(body) {
			t.Errorf("%s has no match for %s:\n%s", path, pattern, body)
		}
	}
}
