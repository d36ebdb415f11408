//go:build browser

package report

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
)

// browser is a tab of headless Chromium. The test fails if a page requests anything, logs
// a message or violates its Content-Security-Policy.
type browser struct {
	t   *testing.T
	ctx context.Context
}

func newBrowser(t *testing.T) browser {
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]), chromedp.DisableGPU, chromedp.Flag("disable-component-update", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium does not start as root otherwise
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 5*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)

	var mu sync.Mutex
	var unexpected []string
	err := chromedp.Listen(ctx, func(event any) {
		mu.Lock()
		defer mu.Unlock()
		switch e := event.(type) {
		case *network.EventRequestWillBeSent:
			if !strings.HasSuffix(e.Request.URL, "/report.html") {
				unexpected = append(unexpected, "request for "+e.Request.URL)
			}
		case *log.EventEntryAdded:
			unexpected = append(unexpected, e.Entry.Text)
		case *runtime.EventExceptionThrown:
			unexpected = append(unexpected, fmt.Sprintf("exception %+v", e.ExceptionDetails.Exception))
		case *runtime.EventConsoleAPICalled:
			unexpected = append(unexpected, "console message")
		}
	})
	if err != nil {
		t.Fatalf("starting Chromium: %v", err)
	}
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		for _, text := range unexpected {
			t.Error(text)
		}
	})
	return browser{t, ctx}
}

func (b browser) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	b.check(chromedp.Do(b.ctx, steps...))
}

func (b browser) open(rec record.Record) {
	b.t.Helper()
	path := filepath.Join(b.t.TempDir(), "report.html")
	page := render(b.t, rec, Options{Format: HTML, Previous: Previous{Runs: []record.Record{withoutSegments(rec)}}})
	b.check(os.WriteFile(path, []byte(page), 0o600))
	b.do(chromedp.Navigate("file://" + path))
}

// expect checks the value of a JavaScript expression. In it, all(selector) returns the
// matching elements, and shown(selector) those that are visible.
func (b browser) expect(expression, want string) {
	b.t.Helper()
	got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`{
		const all = (selector) => [...document.querySelectorAll(selector)];
		const shown = (selector) => all(selector).filter((e) => e.checkVisibility());
		String((`+expression+`)) }`))
	b.check(err)
	if got != want {
		b.t.Errorf("%s = %s, want %s", expression, got, want)
	}
}

const listedTargets = `shown("#fleet tbody a").map((e) => e.textContent)`

func TestBrowserSortAndFilter(t *testing.T) {
	b := newBrowser(t)
	b.open(fixture.Fleet(11))
	b.expect(listedTargets+"[0]", "QM3") // the worst

	b.do(chromedp.Click(chromedp.CSS("#fleet th:nth-child(1) button")))
	b.expect(listedTargets, "QM1,QM2,QM3,QM4,QM5,QM6,QM7,QM8,QM9,QM10,QM11")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.expect(listedTargets+"[0]", "QM11")
	b.expect(`all("[aria-sort]").map((e) => e.textContent + " " + e.ariaSort)`, "Target descending")

	// Sizes are sorted by value: QM4 frees gigabytes, the others megabytes.
	b.do(chromedp.Click(chromedp.CSS("#fleet th:nth-child(6) button")))
	b.expect(listedTargets+"[0]", "QM4")
	b.expect(`all("[aria-sort]").map((e) => e.textContent + " " + e.ariaSort)`, "Space to free descending")

	b.do(chromedp.Click(chromedp.CSS("#only-problems")))
	b.expect(listedTargets+".sort()", "QM3,QM4,QM5,QM6")
	b.do(chromedp.SendKeys(chromedp.CSS("#filter"), "z/os qm"))
	b.expect(listedTargets, "QM5")
	b.expect(`all("#count")[0].value`, "Showing 1 of 11 rows")

	b.do(chromedp.Click(chromedp.CSS("#fleet tr:not([hidden]) a")), chromedp.WaitVisible(chromedp.CSS(".target:target details[open]")))
	b.expect(`all(".target:target h3")[0].textContent`, "QM5")
}

func TestBrowserUntrustedText(t *testing.T) {
	b := newBrowser(t)
	records := []record.Record{injectedRecord()}
	for seed := range 10 {
		records = append(records, rapid.Custom(fixture.Hostile).Example(seed))
	}
	for _, rec := range records {
		b.open(rec)
		b.expect(`all("script, img, [onerror]").length`, "1")
		b.expect(`all("main > section").at(-1).id`, "run")
		b.expect(`/[\x00-\x09\x0b-\x1f\x7f-\x9f\u2028\u202e]/.test(document.documentElement.textContent)`, "false")
	}
}

func TestBrowserWithoutScript(t *testing.T) {
	b := newBrowser(t)
	_, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.check(err)
	b.open(fixture.Fleet(5))
	b.expect(`shown("input, button").length`, "0")
	b.expect(listedTargets+".length", "5")
	b.expect(`all(".target").every((e) => e.querySelector(".lane rect").getBoundingClientRect().width > 0)`, "true")

	const hiddenTables = `all("table").length > shown("table").length`
	b.expect(hiddenTables, "true")
	_, err = chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
	b.check(err)
	b.expect(hiddenTables, "false")
}

func TestBrowserPhoneWidth(t *testing.T) {
	b := newBrowser(t)
	b.do(chromedp.EmulateViewport(375, 700))
	for _, rec := range []record.Record{fixture.Fleet(10), fixture.ThreePolicies(), fixture.NotEnoughSpace(), injectedRecord()} {
		b.open(rec)
		b.expect(`all("details").forEach((e) => e.open = true), document.documentElement.scrollWidth`, "375")
	}
}

// Printing opens the details and closes them again.
func TestBrowserPrint(t *testing.T) {
	b := newBrowser(t)
	b.open(fixture.Fleet(2))
	b.expect(`addEventListener("beforeprint", () => window.printed = all("details[open]").length), all("details[open]").length`, "0")
	pdf, err := chromedp.Run(b.ctx, chromedp.PrintToPDF())
	b.check(err)
	if !bytes.HasPrefix(pdf, []byte("%PDF")) {
		t.Error("the result is not a PDF file")
	}
	b.expect(`[window.printed, all("details[open]").length]`, "2,0")
}
