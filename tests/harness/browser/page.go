//go:build rig

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"holdfast/tests/harness/polling"
)

const (
	// stepTimeout limits each browser action and wait. It is generous, and only guards against hangs.
	stepTimeout = 3 * time.Minute
	// pollInterval is the pause between two checks of a condition.
	pollInterval = 50 * time.Millisecond
)

// Special keys that can be passed to Page.Press.
const (
	Enter  = kb.Enter
	Tab    = kb.Tab
	Escape = kb.Escape
)

// Page is a browser tab. Its methods identify elements by CSS selector.
type Page struct {
	tb     testing.TB
	ctx    context.Context
	faults *faults
	// isLeaving is true from the moment at which a link or a form asks for another document until that has loaded.
	isLeaving atomic.Bool
}

func (p *Page) onEvent(event any) {
	switch e := event.(type) {
	case *page.EventFrameRequestedNavigation:
		p.isLeaving.Store(e.Disposition == page.ClientNavigationDispositionCurrentTab)
	case *page.EventFrameStoppedLoading:
		p.isLeaving.Store(false)
	}
	p.faults.onEvent(event)
}

// Open loads a URL in a new tab of 1280 by 900 pixels. When the test ends, the tab is checked for faults and
// closed.
func Open(tb testing.TB, address string) *Page {
	tb.Helper()
	p := &Page{tb: tb, faults: &faults{}}
	ctx, closeTab := chromedp.NewContext(chromiumContext(tb), chromedp.WithNewBrowserContext(), chromedp.WithListener(p.onEvent))
	p.ctx = ctx
	p.faults.dismiss = func() {
		go func() {
			// The error is ignored, because the dialog already fails the test.
			_, _ = chromedp.Call(ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{})
		}()
	}
	if err := chromedp.Do(ctx); err != nil { // No timeout is used here, because ending the context would close the tab.
		closeTab()
		tb.Fatalf("open a tab: %v", err)
	}
	tb.Cleanup(func() {
		defer closeTab()
		p.judge()
	})
	p.Size(1280, 900)
	p.Go(address)
	return p
}

func (p *Page) judge() {
	// This round trip ensures that all pending events have been received.
	if _, err := run(p, chromedp.Evaluate[bool]("true")); err != nil {
		p.tb.Logf("the page has not answered at the end: %v", err)
	}
	unexpected, unmet := p.faults.judge()
	for _, fault := range unexpected {
		p.tb.Errorf("in the browser: %s", fault)
	}
	for _, text := range unmet {
		p.tb.Errorf("the browser has reported no fault with %q", text)
	}
}

func run[T any](p *Page, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func must[T any](p *Page, what string, action chromedp.Action[T]) T {
	p.tb.Helper()
	value, err := run(p, action)
	if err != nil {
		p.tb.Fatalf("%s: %v", what, err)
	}
	return value
}

// Trust allows the page to send requests to the host and port of a URL. Open and Go do this for the URL that they
// load.
func (p *Page) Trust(address string) {
	p.tb.Helper()
	u, err := url.Parse(address)
	if err != nil {
		p.tb.Fatal(err)
	}
	p.faults.trust(u.Host)
}

// Expect waits for a page fault whose message contains `text`. Such faults then do not fail the test.
func (p *Page) Expect(text string) {
	p.tb.Helper()
	p.faults.expect(text)
	p.until("a fault with "+text, func() bool {
		_, unmet := p.faults.judge()
		return len(unmet) == 0
	})
}

// Go loads a URL. An HTTP error status does not fail the test.
func (p *Page) Go(address string) {
	p.tb.Helper()
	p.Trust(address)
	must(p, "load "+address, chromedp.Navigate(address))
}

// Back clicks the browser's Back button, and waits until the earlier page has loaded.
func (p *Page) Back() {
	p.tb.Helper()
	here := p.URL()
	Eval[bool](p, "window.isLeft = true, setTimeout(() => history.back()), true")
	p.await("the page before "+here, "!window.isLeft")
}

// Download is like ClickText, for an element that starts a download. It returns the name and the content of the file.
func (p *Page) Download(selector, text string) (name, content string) {
	p.tb.Helper()
	dir := p.tb.TempDir()
	allow := cdpbrowser.SetDownloadBehaviorParams{Behavior: cdpbrowser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir,
		BrowserContextID: chromedp.FromContext(p.ctx).BrowserContextID}
	must(p, "allow downloads", chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.CallBrowser(ctx, cdpbrowser.SetDownloadBehavior, allow)
		return err
	}))
	p.ClickText(selector, text)
	p.until("the downloaded file", func() bool {
		files, err := os.ReadDir(dir)
		if err != nil || len(files) != 1 {
			return false
		}
		name = files[0].Name()
		return !strings.HasPrefix(name, ".") && !strings.HasSuffix(name, ".crdownload") // Chromium renames a finished file.
	})
	saved, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		p.tb.Fatal(err)
	}
	return name, string(saved)
}

// Size sets the size of the window in pixels.
func (p *Page) Size(width, height int) {
	p.tb.Helper()
	must(p, "set the size", chromedp.EmulateViewport(int64(width), int64(height)))
}

// Dark emulates a user who prefers the dark color scheme.
func (p *Page) Dark() {
	p.tb.Helper()
	dark := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}}
	must(p, "prefer dark", chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, dark)
		return err
	}))
}

// Eval returns the value of a JavaScript expression, and waits for the result if the value is a promise. The page's
// content security policy does not apply to the expression.
func Eval[T any](p *Page, expression string) T {
	p.tb.Helper()
	return must(p, expression, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// quote returns `text` as a JavaScript string literal.
func quote(text string) string {
	quoted, _ := json.Marshal(text) // Marshaling a string cannot fail.
	return string(quoted)
}

// textOf returns the JavaScript expression that computes the result of Page.Text.
func textOf(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%s)].filter(e => e.checkVisibility()).map(e => e.innerText ?? e.textContent)
		.join(" ").replace(/\s+/g, " ").trim()`, quote(selector))
}

// Text returns the text of the visible elements that match the selector, with white space collapsed to single
// spaces.
func (p *Page) Text(selector string) string {
	p.tb.Helper()
	return Eval[string](p, textOf(selector))
}

// Count returns the number of elements that match the selector, including invisible elements.
func (p *Page) Count(selector string) int {
	p.tb.Helper()
	return Eval[int](p, fmt.Sprintf("document.querySelectorAll(%s).length", quote(selector)))
}

// URL returns the page's current URL.
func (p *Page) URL() string {
	p.tb.Helper()
	return Eval[string](p, "location.href")
}

func (p *Page) until(what string, isSo func() bool) {
	p.tb.Helper()
	page := func() any {
		shown, err := run(p, chromedp.Evaluate[string]("location.href + '\\n' + document.body.innerText.slice(0, 4000)"))
		return fmt.Sprintf("the page shows (%v):\n%s", err, shown)
	}
	polling.Within(stepTimeout).Every(pollInterval).Showing(page).Until(p.tb, what, isSo)
}

// AwaitTrue waits until the page has loaded and a JavaScript expression is true. It keeps waiting across
// navigations.
func (p *Page) AwaitTrue(expression string) {
	p.tb.Helper()
	p.await(expression, expression)
}

func (p *Page) await(what, expression string) {
	p.tb.Helper()
	p.until(what, func() bool {
		isSo, err := run(p, chromedp.Evaluate[bool](fmt.Sprintf("document.readyState == 'complete' && Boolean(%s)", expression)))
		return err == nil && isSo
	})
}

// Await waits until an element that matches the selector is visible, and the text of the matching elements contains
// `text`.
func (p *Page) Await(selector, text string) {
	p.tb.Helper()
	p.await(fmt.Sprintf("%q in %s", text, selector),
		fmt.Sprintf("[...document.querySelectorAll(%s)].some(e => e.checkVisibility()) && %s.includes(%s)",
			quote(selector), textOf(selector), quote(text)))
}

// AwaitGone waits until no element that matches the selector is visible.
func (p *Page) AwaitGone(selector string) {
	p.tb.Helper()
	p.await("the end of "+selector, fmt.Sprintf("![...document.querySelectorAll(%s)].some(e => e.checkVisibility())", quote(selector)))
}

// Click waits until the first visible, enabled element that matches the selector is not covered, and clicks that
// element with the mouse.
func (p *Page) Click(selector string) {
	p.tb.Helper()
	p.ClickText(selector, "")
}

// ClickText is like Click, but only considers elements that contain `text`.
func (p *Page) ClickText(selector, text string) {
	p.tb.Helper()
	x, y := p.awaitClickable(selector, text)
	must(p, "click on "+selector, chromedp.MouseClickXY(x, y))
}

// ClickTwice is like Click, but then calls `between` and clicks on the same spot again, even if the first click has begun
// to load another page.
func (p *Page) ClickTwice(selector string, between func()) {
	p.tb.Helper()
	x, y := p.awaitClickable(selector, "")
	must(p, "click on "+selector, chromedp.MouseClickXY(x, y))
	between()
	must(p, "click again on "+selector, chromedp.MouseClickXY(x, y))
}

// awaitClickable returns the centre of the element that ClickText clicks on.
func (p *Page) awaitClickable(selector, text string) (x, y float64) {
	p.tb.Helper()
	find := fmt.Sprintf(`(() => {
		const e = [...document.querySelectorAll(%s)].find(e => e.checkVisibility() && !e.disabled && e.textContent.includes(%s))
		if (!e || document.readyState != "complete") return []
		e.scrollIntoView({block: "center", behavior: "instant"})
		const box = e.getClientRects()[0], x = box.left + box.width / 2, y = box.top + box.height / 2
		return e.contains(document.elementFromPoint(x, y)) ? [x, y] : []
	})()`, quote(selector), quote(text))
	var at []float64
	p.until(fmt.Sprintf("%s %q to click on", selector, text), func() bool {
		// The document that is being left may have such an element too. The round trip delivers the pending events.
		_, err := run(p, chromedp.Evaluate[bool]("true"))
		if err != nil || p.isLeaving.Load() {
			return false
		}
		at, err = run(p, chromedp.Evaluate[[]float64](find))
		return err == nil && len(at) == 2
	})
	return at[0], at[1]
}

// Type replaces the text of an input field by typing `text` key by key.
func (p *Page) Type(selector, text string) {
	p.tb.Helper()
	p.Click(selector)
	Eval[bool](p, "document.activeElement.select(), true")
	if text == "" {
		text = kb.Backspace
	}
	p.Press(text)
}

// Press sends key presses to the focused element.
func (p *Page) Press(keys string) {
	p.tb.Helper()
	must(p, fmt.Sprintf("press %q", keys), chromedp.KeyEvent(keys))
}

// Screenshot saves an image of the window as a PNG file.
func (p *Page) Screenshot(file string) {
	p.tb.Helper()
	if err := os.WriteFile(file, must(p, "take a picture", chromedp.CaptureScreenshot()), 0o644); err != nil {
		p.tb.Fatal(err)
	}
}
