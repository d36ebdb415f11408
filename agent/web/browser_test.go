package web

import (
	"net/http/httptest"
	"net/url"
	"strconv"
	"testing"
	"time"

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

const groupConfig = `
sharing_group "QSG1" {
  members = ["QM01", "QM02"]
  zone    = "UTC"
  connection "sim" {
    estate = "estate"
  }
}
`

func TestBrowserNavigation(t *testing.T) {
	testrun.Integration(t)
	const long = "PAYMENTS.PRODUCTION.EUROPE.FRANKFURT.PRIMARY.QM1" // the longest that IBM MQ allows
	withSiteConfig(t, groupConfig, []string{long, "PAYROLL", "ORDERS"}, func(s *site) {
		warned := result(long)
		warned.Findings = []finding.Finding{finding.New(finding.DiskFilling, "the disk is nearly full").WithRemedy("Run `mqhk plan --need 1GiB`.")}
		group := result("QSG1")
		group.Platform = "zos"
		id := s.addRun(warned, result("PAYROLL"), result("ORDERS"), group)
		_, err := s.daemon.Ledger().AddHold(t.Context(), ledger.Hold{Target: long, Since: time.Now(), Reason: "case 4711"})
		s.check(err)
		server := httptest.NewServer(s.handler)
		defer server.Close()
		b := browser.Start(t, server.URL)

		for _, width := range []int64{390, 1280} {
			b.Do(chromedp.EmulateViewport(width, 800))
			for _, path := range []string{"/", "/runs?target=" + long, "/runs/" + id, targetURL(long)} {
				b.Do(chromedp.Navigate(server.URL + path))
				b.Expect(browser.HiddenCells, "")
				b.Expect("all('main')[0].textContent.includes('`')", "false")
			}
			b.Expect(`all("#findings kbd").map((e) => e.textContent)`, "mqhk plan --need 1GiB")
			b.Expect(`all(".held").map((e) => e.textContent.includes("case 4711") && e.getBoundingClientRect().bottom < innerHeight)`, "true")
		}

		search := func(path, text string) {
			b.Do(chromedp.Navigate(server.URL+path), chromedp.SendKeys(chromedp.CSS("#filter"), text))
			b.Follow("form button")
		}
		const names = `all("#targets tbody th a").map((e) => e.textContent)`
		search("/", "qm02 ")
		b.Expect(names, "QSG1")
		search("/", " pay ")
		b.Expect(names, long+",PAYROLL")
		b.Follow(`.filters a[href*="state=ok"]`)
		b.Expect(names, "PAYROLL")
		b.Expect(`all(".filters [aria-current]")[0].textContent`, "OK 1")
		b.Follow(".filters a")
		b.Expect(names, long+",PAYROLL")

		for text, target := range map[string]string{"orders ": "ORDERS", "qm02": "QSG1"} {
			search("/runs", text)
			b.Follow("#runs tbody th a")
			b.Expect(`all(".target h3").map((e) => e.textContent)`, target)
		}
	})
}
