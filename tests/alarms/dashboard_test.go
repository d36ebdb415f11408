package alarms

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/mqhk/mqhk/internal/testutil/browser"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// installation is a directory in which "mqhk init --simulator" has run.
type installation struct {
	t   *testing.T
	dir string
}

func newInstallation(t *testing.T) installation {
	inst := installation{t, t.TempDir()}
	inst.run(0, "init", "--simulator")
	return inst
}

func (inst installation) command(args ...string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		inst.t.Fatal(err)
	}
	cmd := exec.CommandContext(inst.t.Context(), self, args...)
	cmd.Dir = inst.dir
	cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
	return cmd
}

func (inst installation) run(wantStatus int, args ...string) string {
	inst.t.Helper()
	cmd := inst.command(args...)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != wantStatus {
		inst.t.Fatalf("mqhk %q: %v, want status %d:\n%s", args, err, wantStatus, output)
	}
	return string(output)
}

// StartAgent returns the URL of an agent that runs until the end of the test.
func (inst installation) startAgent() string {
	cmd := inst.command("agent", "--listen", "127.0.0.1:0", "--log-format", "json")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		inst.t.Fatal(err)
	}
	testrun.Start(inst.t, cmd)
	inst.t.Cleanup(func() { _ = cmd.Wait() })
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		inst.t.Log(lines.Text())
		var entry struct{ URL string }
		if json.Unmarshal(lines.Bytes(), &entry) == nil && entry.URL != "" {
			go io.Copy(io.Discard, stderr)
			return entry.URL
		}
	}
	inst.t.Fatal("the agent did not log its URL")
	return ""
}

// yearlyPolicy takes a month. The test picks one half a year away, so that no run starts.
const yearlyPolicy = `
policy "yearly" {
  recovery_window = "0s"
  schedule {
    cron     = "0 4 1 %d *"
    timezone = "UTC"
  }
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    mode     = "apply"
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
  task "cfbackup" "structures" {
    targets  = ["zos/*"]
    strategy = "conservative"
  }
}
`

func TestAgentWithBrowser(t *testing.T) {
	testrun.Integration(t)
	inst := newInstallation(t)
	policy := fmt.Sprintf(yearlyPolicy, (time.Now().Month()+5)%12+1)
	if err := os.WriteFile(filepath.Join(inst.dir, "mqhk.d", "policy.hcl"), []byte(policy), 0o600); err != nil {
		t.Fatal(err)
	}
	inst.run(0, "sim", "fault", "ORDERS", "asp", "100000")
	inst.run(0, "run")
	inst.run(0, "sim", "advance", "1m")
	inst.run(0, "run", "--apply", "--target", "ORDERS")
	inst.run(0, "sim", "fault", "PAYMENTS", "lose-extent", "S0000007.LOG")
	inst.run(3, "run", "--target", "PAYMENTS")
	base := inst.startAgent()

	t.Run("endpoints", func(t *testing.T) {
		for path, want := range map[string]string{"/livez": "ok", "/readyz": "ok", "/metrics": `mqhk_targets{state="critical"} 1`, "/api/v1/runs": `"ORDERS"`} {
			response, err := http.Get(base + path)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
				t.Errorf("%s: want %q, got %s:\n%s", path, want, response.Status, body)
			}
		}
	})

	// The simulator's clock starts in the past, so a date of today would be from a second clock.
	t.Run("simulated", func(t *testing.T) {
		const notice = "This target is simulated."
		for path, want := range map[string]string{
			"/": "All targets are simulated.", "/runs": ">simulated<",
			"/targets/ORDERS": notice, "/targets/PAYMENTS": notice, "/targets/QSG1": notice,
		} {
			response, err := http.Get(base + path)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if !strings.Contains(string(body), want) {
				t.Errorf("%s does not say that targets are simulated", path)
			}
			dates := regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d`).FindAllString(string(body), -1)
			if len(dates) == 0 || slices.Max(dates) > "2026-02" {
				t.Errorf("%s has the dates %q, want only those of the simulator", path, dates)
			}
		}
	})

	t.Run("flags", func(t *testing.T) {
		for _, test := range []struct{ flags, want string }{
			{"--listen :9464", "configure TLS and authentication"},
			{"--listen 127.0.0.1:0 --web-config missing.yml", "--web-config missing.yml: "},
			{"--web-config web.yml", "--web-config needs --listen"},
		} {
			output := installation{t, inst.dir}.run(harness.ExitUsage, strings.Fields("agent "+test.flags)...)
			if !strings.Contains(output, test.want) || strings.Count(output, "\n") != 1 {
				t.Errorf("%s: got %q, want one line with %q", test.flags, output, test.want)
			}
		}
	})

	t.Run("browser", func(t *testing.T) { navigate(browser.Start(t, base), base) })
}

func navigate(b browser.Tab, base string) {
	const heading, names = `all("h1")[0].textContent`, `all("#targets tbody th a").map((e) => e.textContent)`
	b.Do(chromedp.Navigate(base))
	b.Expect(names+"[0]", "PAYMENTS")
	b.Expect(`all("#targets .badge")[0].className`, "badge bad")

	b.Do(chromedp.SendKeys(chromedp.CSS("#filter"), "ord"))
	b.Follow("form button")
	b.Expect(names, "ORDERS")
	b.Follow("#targets tbody a")
	b.Expect(heading, "ORDERS")
	b.Expect(`shown("#trends .graph figcaption").map((e) => e.textContent.replace(/ \(.*/, ""))`, "Peak disk use,Peak log size")
	b.Expect(`all("#runs .badge").map((e) => e.textContent)`, "done,planned")

	// The dry run covered three targets, but its link leads to the report on this one.
	b.Follow("#runs tbody tr:last-child a")
	b.Expect(`all(".target h3").map((e) => e.textContent)`, "ORDERS")
	b.Follow(".breadcrumbs a:last-of-type")
	b.Expect(heading, "ORDERS")

	b.Follow(`.masthead a[href="/runs"]`)
	b.Follow("#runs tbody tr:last-child th a")
	b.Expect(`all(".target").length`, "3")
	b.Expect(`shown("#filter").length`, "1") // the report's script has run
	b.Follow(".breadcrumbs a")

	for scheme, background := range map[string]string{"light": "rgb(244, 246, 249)", "dark": "rgb(16, 21, 29)"} {
		_, err := chromedp.Call(b.Context, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		b.Check(err)
		b.Expect(`getComputedStyle(document.body).backgroundColor`, background)
	}
}
