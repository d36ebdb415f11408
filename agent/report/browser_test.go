package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/browser"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The tab fails the test if the page loads another file or violates its security policy.
func TestBrowser(t *testing.T) {
	testrun.Integration(t)
	file := filepath.Join(t.TempDir(), "report.html")
	b := browser.Start(t, "file://"+file)
	open := func(rec record.Record) {
		b.Check(os.WriteFile(file, []byte(render(t, rec, Options{Format: HTML, Verbose: true})), 0o600))
		b.Do(chromedp.Navigate("file://" + file))
	}
	const listed = `shown("#fleet tbody a").map((e) => e.textContent)`

	open(fleet(t))
	b.Expect(listed, "ORDERS,QM2,QM1,HEALTHY")
	b.Expect(`all(".target").every((e) => e.querySelector(".lane rect").getBoundingClientRect().width > 0)`, "true")
	b.Expect(`shown("td.command").some((e) => !e.closest("details") && e.textContent.startsWith("rm "))`, "true")
	b.Do(chromedp.Click(chromedp.CSS("#fleet th:nth-child(8) button")))
	b.Expect(listed+"[0]", "QM2") // 1 GiB sorts above 80 MiB
	b.Do(chromedp.Click(chromedp.CSS("#only-problems")), chromedp.SendKeys(chromedp.CSS("#filter"), "multiplatforms"))
	b.Expect(listed, "QM2,QM1")
	b.Do(chromedp.Click(chromedp.CSS("#fleet tr:not([hidden]) a")), chromedp.WaitVisible(chromedp.CSS(".target:target details[open]")))
	b.Expect(`all(".target:target h3")[0].textContent`, "QM2")

	// The filter also finds a group by the name of a member.
	group := load(t, "qsg1")
	member := group.Targets[len(group.Targets)-1].Segments[0].QueueManager
	mixed := fleet(t)
	mixed.Targets = append(mixed.Targets, group.Targets...)
	mixed.Targets[1].Name = "PAYMENTS.PRODUCTION.EUROPE.FRANKFURT.PRIMARY.QM1"
	mixed.Targets[1].Recovery.Points = []record.Point{{Kind: "hold", Source: `hold 7 "case 4711"`}}
	mixed.Targets[2].Findings[0].Remedy = "Run `mqhk plan --need 1GiB`."
	for _, width := range []int64{390, 1280} {
		b.Do(chromedp.EmulateViewport(width, 800))
		open(mixed)
		b.Expect(browser.HiddenCells, "")
	}
	b.Expect(`all("#summary .held")[0].textContent.includes("case 4711")`, "true")
	b.Expect(`all(".remedy kbd").some((e) => e.textContent == "mqhk plan --need 1GiB")`, "true")
	b.Expect("all('main')[0].textContent.includes('`')", "false")
	b.Do(chromedp.SendKeys(chromedp.CSS("#filter"), strings.ToLower(member)+" "))
	b.Expect(listed, group.Targets[0].Name)

	// On a laptop, long names and figures do not push the column "Main problem" out of view.
	wide := fleet(t)
	wide.Targets[1].Name, wide.Targets[1].Policy = "PAYMENTS.PRODUCTION.EUROPE.QM1", "nightly-production"
	wide.Targets[1].Findings = []finding.Finding{finding.New(finding.QueueManagerNotRunning, "it has ended")}
	wide.Targets[2].Totals.Afterwards = record.MarkedTotals{RemoveByMQ: 1200, Archive: 1200, BytesFreed: 100 << 30}
	b.Do(chromedp.EmulateViewport(1366, 768))
	open(wide)
	b.Expect(`all("#targets .scroll").map((e) => e.scrollWidth - e.clientWidth)`, "0")

	b.Do(chromedp.EmulateViewport(375, 700))
	for _, rec := range []record.Record{load(t, "qsg1"), hostile(t, "qsg1", 1, strings.Join(hostileFragments, ""))} {
		open(rec)
		b.Expect(`all("script, img, [onerror]").length`, "1")
		b.Expect(`all("details").forEach((e) => e.open = true), document.documentElement.scrollWidth`, "375")
	}
}
