package policies

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// extendConservative returns a policy that extends "conservative" with the given body.
func extendConservative(t *testing.T, body string) Policy {
	t.Helper()
	path := filepath.Join(t.TempDir(), "site.hcl")
	if err := os.WriteFile(path, []byte("policy \"site\" {\nextends = \"conservative\"\n"+body+"\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(testChecks(), path)
	if err != nil {
		t.Fatal(err)
	}
	return c.Policies[0]
}

func TestBlackoutWindows(t *testing.T) {
	for _, test := range []struct {
		name, days, from, to string
		inside, outside      []string
	}{{
		name: "across midnight", days: `days = ["Fri"]`, from: "22:00", to: "06:00",
		inside:  []string{"2026-06-05T22:00:00+02:00", "2026-06-06T05:59:59+02:00"},
		outside: []string{"2026-06-05T21:59:59+02:00", "2026-06-06T06:00:00+02:00", "2026-06-05T03:00:00+02:00", "2026-06-06T23:00:00+02:00"},
	}, {
		name: "clock changes", from: "02:30", to: "04:00",
		inside:  []string{"2026-03-29T03:00:00+02:00", "2026-10-25T02:45:00+02:00", "2026-10-25T02:45:00+01:00", "2026-10-25T03:59:00+01:00"},
		outside: []string{"2026-03-29T01:59:00+01:00", "2026-03-29T04:00:00+02:00", "2026-10-25T04:00:00+01:00"},
	}, {
		name: "until midnight", days: `days = ["sun"]`, from: "20:00", to: "24:00",
		inside: []string{"2026-06-07T23:59:59+02:00"}, outside: []string{"2026-06-08T00:00:00+02:00"},
	}, {
		name: "dates", from: "2026-12-20", to: "2027-01-03",
		inside:  []string{"2026-12-19T23:00:00Z", "2027-01-03T23:59:59+01:00"},
		outside: []string{"2026-12-19T22:59:59Z", "2027-01-04T00:00:00+01:00"},
	}, {
		name: "dates with times", from: "2026-12-20 18:00", to: "2026-12-21T06:00",
		inside: []string{"2026-12-20T18:00:00+01:00"}, outside: []string{"2026-12-20T17:59:00+01:00", "2026-12-21T06:00:00+01:00"},
	}} {
		p := extendConservative(t, "schedule {\ntimezone = \"Europe/Berlin\"\nblackout {\n"+test.days+"\nfrom = \""+test.from+"\"\nto = \""+test.to+"\"\n}\n}")
		for want, times := range map[bool][]string{true: test.inside, false: test.outside} {
			for _, text := range times {
				at, err := time.Parse(time.RFC3339, text)
				if err != nil {
					t.Fatal(err)
				}
				for _, task := range p.Tasks { // including those with a schedule of their own
					if _, got := p.ScheduleOf(task).BlackoutAt(at); got != want {
						t.Errorf("%s: task %s is in a window at %s: %v, want %v", test.name, task.Name, text, got, want)
					}
				}
			}
		}
	}
}

func TestBlackoutsTriggersAndStoreTasksAreDescribedAndCompared(t *testing.T) {
	p := extendConservative(t, `
targets = ["ibmi/ORDERS", "zos/*"]
schedule {
  blackout { days = ["sun", "sat"] }
  blackout {
    from = "22:00"
    to   = "01:00"
  }
  trigger { used_percent = 85 }
}
store_task "prune" {
  schedule {
    cron     = "0 4 * * 1"
    timezone = "UTC"
  }
}`)
	text := Describe([]Policy{p})
	for _, line := range diffVariants(extendConservative(t, `targets = ["ibmi/ORDERS", "zos/*"]`), p) {
		text += "\n" + line
	}
	checkGolden(t, "scheduling.txt", text+"\n")
}
