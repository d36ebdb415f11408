package alarms

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const alertmanagerConfig = `
route: {receiver: test, group_by: [alertname, target], group_wait: 0s}
receivers: [{name: test, webhook_configs: [{url: %q}]}]
`

const prometheusConfig = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
alerting: {alertmanagers: [{static_configs: [{targets: [%q]}]}]}
scrape_configs: [{job_name: mqhk, static_configs: [{targets: [%q]}]}]
`

// A filling disk on a simulated target reaches a receiver, through the agent's metrics, the
// shipped rules, and a real Prometheus and Alertmanager.
func TestAlertReachesReceiver(t *testing.T) {
	testrun.NightlyOnly(t, "only the nightly run installs the servers")
	inst := newInstallation(t)
	inst.run(0, "sim", "fault", "PAYMENTS", "file-system", "500")
	inst.run(0, "run", "--fail-on", "never")
	agent := strings.TrimPrefix(inst.startAgent(), "http://")

	notifications := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		notifications <- string(body)
	}))
	defer receiver.Close()
	rules, err := filepath.Abs("../../deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	alertmanager := startServer(t, "prometheus-alertmanager", fmt.Sprintf(alertmanagerConfig, receiver.URL), "--storage.path=.", "--cluster.listen-address=")
	prometheus := startServer(t, "prometheus", fmt.Sprintf(prometheusConfig, rules, alertmanager, agent), "--storage.tsdb.path=.", "--rules.alert.resend-delay=1s")

	var notification string
	for !strings.Contains(notification, "MqhkLogFilesystemFilling") && !t.Failed() {
		notification = testrun.Receive(t, notifications)
	}
	for _, want := range []string{`"target":"PAYMENTS"`, "mqhk plan --target PAYMENTS"} {
		if !strings.Contains(notification, want) {
			t.Errorf("the notification lacks %s:\n%s", want, notification)
		}
	}
	checkGrafanaQueries(t, prometheus)
}

// startServer starts Prometheus or Alertmanager in a new directory, and returns its address.
func startServer(t *testing.T, name, config string, flags ...string) string {
	cmd := exec.CommandContext(t.Context(), program.Require(t, name), append(flags, "--config.file=config.yml", "--web.listen-address=127.0.0.1:0")...)
	cmd.Dir = t.TempDir()
	harness.WriteFile(t, filepath.Join(cmd.Dir, "config.yml"), config)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	testrun.Start(t, cmd)
	t.Cleanup(func() { _ = cmd.Wait() })
	listening := regexp.MustCompile(`msg="Listening on".* address=(\S+)`)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		t.Log(lines.Text())
		if match := listening.FindStringSubmatch(lines.Text()); match != nil {
			go io.Copy(io.Discard, stderr)
			return match[1]
		}
	}
	t.Fatalf("%s did not log its address", name)
	return ""
}

// checkGrafanaQueries checks that each panel of the Grafana dashboard gets data.
func checkGrafanaQueries(t *testing.T, prometheus string) {
	text, err := os.ReadFile("../../deploy/grafana/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	selectAll := strings.NewReplacer("$instance", ".*", "$target", ".*")
	queries := 0
	for _, panel := range dashboard.Panels {
		queries += len(panel.Targets)
		for _, target := range panel.Targets {
			testrun.Eventually(t, func() string {
				response, err := http.PostForm("http://"+prometheus+"/api/v1/query", url.Values{"query": {selectAll.Replace(target.Expr)}})
				if err != nil {
					return err.Error()
				}
				defer response.Body.Close()
				body, _ := io.ReadAll(response.Body)
				isEmptyWhenHealthy := panel.Title == "Tasks that have never succeeded"
				if response.StatusCode != http.StatusOK || !strings.Contains(string(body), `"value"`) && !isEmptyWhenHealthy {
					return fmt.Sprintf("panel %q has no data: %s", panel.Title, body)
				}
				return ""
			})
		}
	}
	if queries == 0 {
		t.Error("the dashboard has no queries")
	}
}
