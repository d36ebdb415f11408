package report

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	"github.com/mqhk/mqhk/internal/testutil/browser"
)

// reportTab is a browser tab that may load only the report file.
type reportTab struct {
	browser.Tab
	t    *testing.T
	file string
}

func newBrowser(t *testing.T) reportTab {
	file := filepath.Join(t.TempDir(), "report.html")
	return reportTab{browser.Start(t, "file://"+file), t, file}
}

func (b reportTab) open(rec record.Record) {
	b.t.Helper()
	page := render(b.t, rec, Options{Format: HTML, Previous: Previous{Runs: []record.Record{withoutSegments(rec)}}})
	b.Check(os.WriteFile(b.file, []byte(page), 0o600))
	b.Do(chromedp.Navigate("file://" + b.file))
}

const listedTargets = `shown("#fleet tbody a").map((e) => e.textContent)`

func TestBrowserSortAndFilter(t *testing.T) {
	b := newBrowser(t)
	b.open(fixture.Fleet(11))
	b.Expect(listedTargets+"[0]", "QM3") // the worst

	b.Do(chromedp.Click(chromedp.CSS("#fleet th:nth-child(1) button")))
	b.Expect(listedTargets, "QM1,QM2,QM3,QM4,QM5,QM6,QM7,QM8,QM9,QM10,QM11")
	b.Do(chromedp.KeyEvent(kb.Enter))
	b.Expect(listedTargets+"[0]", "QM11")
	b.Expect(`all("[aria-sort]").map((e) => e.textContent + " " + e.ariaSort)`, "Target descending")

	// Sizes are sorted by value: QM4 frees gigabytes, the others megabytes.
	b.Do(chromedp.Click(chromedp.CSS("#fleet th:nth-child(6) button")))
	b.Expect(listedTargets+"[0]", "QM4")
	b.Expect(`all("[aria-sort]").map((e) => e.textContent + " " + e.ariaSort)`, "Space to free descending")

	b.Do(chromedp.Click(chromedp.CSS("#only-problems")))
	b.Expect(listedTargets+".sort()", "QM3,QM4,QM5,QM6")
	b.Do(chromedp.SendKeys(chromedp.CSS("#filter"), "z/os qm"))
	b.Expect(listedTargets, "QM5")
	b.Expect(`all("#count")[0].value`, "Showing 1 of 11 rows")

	b.Do(chromedp.Click(chromedp.CSS("#fleet tr:not([hidden]) a")), chromedp.WaitVisible(chromedp.CSS(".target:target details[open]")))
	b.Expect(`all(".target:target h3")[0].textContent`, "QM5")
}

func TestBrowserUntrustedText(t *testing.T) {
	b := newBrowser(t)
	records := []record.Record{injectedRecord()}
	for seed := range 10 {
		records = append(records, rapid.Custom(fixture.Hostile).Example(seed))
	}
	for _, rec := range records {
		b.open(rec)
		b.Expect(`all("script, img, [onerror]").length`, "1")
		b.Expect(`all("main > section").at(-1).id`, "run")
		b.Expect(`/[\x00-\x09\x0b-\x1f\x7f-\x9f\u2028\u202e]/.test(document.documentElement.textContent)`, "false")
	}
}

func TestBrowserWithoutScript(t *testing.T) {
	b := newBrowser(t)
	_, err := chromedp.Call(b.Context, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.Check(err)
	b.open(fixture.Fleet(5))
	b.Expect(`shown("input, button").length`, "0")
	b.Expect(listedTargets+".length", "5")
	b.Expect(`all(".target").every((e) => e.querySelector(".lane rect").getBoundingClientRect().width > 0)`, "true")

	const hiddenTables = `all("table").length > shown("table").length`
	b.Expect(hiddenTables, "true")
	_, err = chromedp.Call(b.Context, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
	b.Check(err)
	b.Expect(hiddenTables, "false")
}

func TestBrowserPhoneWidth(t *testing.T) {
	b := newBrowser(t)
	b.Do(chromedp.EmulateViewport(375, 700))
	for _, rec := range []record.Record{fixture.Fleet(10), fixture.ThreePolicies(), fixture.NotEnoughSpace(), injectedRecord()} {
		b.open(rec)
		b.Expect(`all("details").forEach((e) => e.open = true), document.documentElement.scrollWidth`, "375")
	}
}

// Printing opens the details and closes them again.
func TestBrowserPrint(t *testing.T) {
	b := newBrowser(t)
	b.open(fixture.Fleet(2))
	b.Expect(`addEventListener("beforeprint", () => window.printed = all("details[open]").length), all("details[open]").length`, "0")
	pdf, err := chromedp.Run(b.Context, chromedp.PrintToPDF())
	b.Check(err)
	if !bytes.HasPrefix(pdf, []byte("%PDF")) {
		t.Error("the result is not a PDF file")
	}
	b.Expect(`[window.printed, all("details[open]").length]`, "2,0")
}
