package web

import (
	"net/http/httptest"
	"net/url"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/browser"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func TestBrowserUntrustedText(t *testing.T) {
	testrun.Integration(t)
	const (
		markup  = `"'><img src=x onerror=alert(1)></title><script>alert(2)</script>`
		hostile = markup + "\x1b[2J\u202e"
		name    = "QM%2F1" // IBM MQ allows percent signs
	)
	withSite(t, []string{name, "QM2"}, func(s *site) {
		warned := result("QM2")
		warned.Findings = []finding.Finding{{Severity: finding.Warning, Code: hostile, Message: hostile}}
		foreign := result(hostile)
		foreign.Policy = hostile
		s.addRun(failure(name, hostile), warned, foreign)
		id := s.addRun(failure(name, hostile), warned, foreign)
		s.check(s.daemon.Ledger().Heartbeat(t.Context(), ledger.Agent{ID: "a", Host: hostile, Version: hostile, State: ledger.AgentRunning, ConfigError: hostile}))
		server := httptest.NewServer(s.handler)
		defer server.Close()

		b := browser.Start(t, server.URL)
		b.Do(chromedp.EmulateViewport(375, 700))
		query := url.QueryEscape(hostile)
		for _, path := range []string{"/", "/?q=" + query, targetURL(name), "/targets/QM2", "/runs", "/runs?target=" + query, "/runs/" + id} {
			b.Do(chromedp.Navigate(server.URL + path))
			b.Expect(`document.body.textContent.includes(`+strconv.Quote(markup)+`)`, "true")
			b.Expect(`all("img, [onerror]").length + all("script").filter((e) => e.text.includes("alert")).length`, "0")
			b.Expect(`/[\x1b\u202e]/.test(document.documentElement.textContent)`, "false")
			b.Expect(`document.documentElement.scrollWidth`, "375")
		}
		b.Do(chromedp.Navigate(server.URL))
		b.Follow("#targets tbody a")
		b.Expect(`all("h1")[0].textContent`, name)
	})
}
