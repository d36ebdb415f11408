// Package browser runs headless Chromium for tests of HTML pages.
package browser

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/mqhk/mqhk/internal/testutil/program"
)

// Tab is a tab of Chromium. Its methods fail the test on an error.
type Tab struct {
	Context context.Context // for chromedp's functions
	t       *testing.T
}

// Start starts Chromium for the duration of an integration test; see
// [program.Require]. The test fails if a page logs a message, violates its Content-Security-Policy,
// or requests a URL that does not start with allowedURL.
func Start(t *testing.T, allowedURL string) Tab {
	t.Helper()
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.ExecPath(program.Require(t, "chromium")), chromedp.WSURLReadTimeout(2*time.Minute),
		chromedp.DisableGPU, chromedp.Flag("disable-component-update", true))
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
			if !strings.HasPrefix(e.Request.URL, allowedURL) {
				unexpected = append(unexpected, "request for "+e.Request.URL)
			}
		case *log.EventEntryAdded:
			unexpected = append(unexpected, e.Entry.Text+" "+e.Entry.URL)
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
	return Tab{ctx, t}
}

// Check stops the test if err is not nil.
func (b Tab) Check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// Do performs the steps in order.
func (b Tab) Do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	b.Check(chromedp.Do(b.Context, steps...))
}

// Follow clicks the first element that matches a CSS selector, and waits until the page
// that it leads to has loaded.
func (b Tab) Follow(selector string) {
	b.t.Helper()
	_, err := chromedp.RunResponse(b.Context, chromedp.Click(chromedp.CSS(selector)))
	b.Check(err)
}

// HiddenCells is an expression for [Tab.Expect]. It unfolds all details, and lists the table cells that
// extend beyond the right edge of the window.
const HiddenCells = `all("details").forEach((e) => e.open = true),
	shown("td, th").filter((e) => e.getBoundingClientRect().right > document.documentElement.clientWidth).map((e) => e.textContent)`

// Expect checks the value of a JavaScript expression. In it, all(selector) returns the
// matching elements, and shown(selector) those that are visible.
func (b Tab) Expect(expression, want string) {
	b.t.Helper()
	got, err := chromedp.Run(b.Context, chromedp.Evaluate[string](`{
		const all = (selector) => [...document.querySelectorAll(selector)];
		const shown = (selector) => all(selector).filter((e) => e.checkVisibility());
		String((`+expression+`)) }`))
	b.Check(err)
	if got != want {
		b.t.Errorf("%s = %s, want %s", expression, got, want)
	}
}
