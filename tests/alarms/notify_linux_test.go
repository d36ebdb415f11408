package alarms

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A real agent reports a failed run to a webhook that at first rejects it, and then an
// invalid configuration and its correction.
func TestAgentNotifies(t *testing.T) {
	t.Parallel()
	messages := make(chan notify.Message, 10)
	var accept atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m notify.Message
		if !accept.Load() || json.NewDecoder(r.Body).Decode(&m) != nil {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		messages <- m
	}))
	defer server.Close()
	expect := func(text string) {
		t.Helper()
		select {
		case m := <-messages:
			if t.Log(m.Text); !strings.Contains(m.Text, text) {
				t.Fatalf("the message does not contain %q", text)
			}
		case <-time.After(time.Minute):
			t.Fatalf("no message with %q", text)
		}
	}
	home := harness.NewAgentDir(t)
	status := func() string {
		var out bytes.Buffer
		harness.Execute([]string{"status", "--config", filepath.Join(home, "mqhk.d"), "--state", filepath.Join(home, "state")}, &out, &out)
		return out.String()
	}
	channel := fmt.Sprintf("notify \"chat\" {\nkind = \"webhook\"\nurl = %q\ngroup_interval = \"1s\"\n}\n", server.URL)
	path := filepath.Join(home, "mqhk.d", "notify.hcl")
	harness.WriteFile(t, path, channel)
	// The task fails, because this host has no such queue manager.
	sitePath := filepath.Join(home, "mqhk.d", "site.hcl")
	site, err := os.ReadFile(sitePath)
	if err != nil {
		t.Fatal(err)
	}
	toLocal := strings.NewReplacer("ibmi", "multiplatforms", `"sim"`, `"local"`, `estate = "../estate"`, "", `"journal"`, `"archive"`)
	harness.WriteFile(t, sitePath, toLocal.Replace(string(site)))

	agent := harness.StartAgents(t, home, 1)[0]
	agent.WaitForLog(t, "run completed", "run failed")
	agent.Process.Signal(syscall.SIGHUP) // makes the channel check at once
	agent.WaitForLog(t, "notification not delivered")
	testrun.Eventually(t, func() string {
		if out := status(); !strings.Contains(out, "403 Forbidden") {
			return out
		}
		return ""
	})
	t.Log(status())
	accept.Store(true)
	agent.Process.Signal(syscall.SIGHUP)
	expect("on ORDERS")
	harness.WriteFile(t, path, "notify {")
	agent.Process.Signal(syscall.SIGHUP)
	expect("CRITICAL: config-invalid")
	harness.WriteFile(t, path, channel)
	agent.Process.Signal(syscall.SIGHUP)
	expect("RESOLVED: config-invalid")
	agent.Stop(t)
	if out := status(); strings.Contains(out, "403 Forbidden") {
		t.Errorf("status still shows the failed delivery:\n%s", out)
	}
}
