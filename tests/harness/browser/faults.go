//go:build rig

package browser

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
)

// faults collects the forbidden behavior of a page, such as script errors and requests to other hosts.
type faults struct {
	mu       sync.Mutex
	hosts    []string // hosts lists the HOST:PORT addresses to which the page may send requests.
	found    []string
	expected []string
	dismiss  func() // dismiss closes an open dialog without blocking.
}

// assets are the resource types whose HTTP errors always count as faults. The test itself decides whether an error
// for a document or a fetch is acceptable.
var assets = []network.ResourceType{network.ResourceTypeScript, network.ResourceTypeStylesheet, network.ResourceTypeImage,
	network.ResourceTypeFont}

// onEvent handles a DevTools event of the page. Replies from Chromium are blocked until it returns.
func (f *faults) onEvent(event any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		f.add("script error: %s %s", e.ExceptionDetails.Text, describe(e.ExceptionDetails.Exception))
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError {
			f.add("script error: console.error %s", describe(e.Args...))
		}
	case *log.EventEntryAdded: // Violations of the content security policy are reported as log entries.
		if e.Entry.Level == log.EntryLevelError && e.Entry.Source != log.EntrySourceNetwork {
			f.add("%s error: %s", e.Entry.Source, e.Entry.Text)
		}
	case *network.EventRequestWillBeSent:
		f.checkRequest(e.Request.URL)
	case *network.EventWebSocketCreated:
		f.checkRequest(e.URL)
	case *network.EventResponseReceived:
		if e.Response.Status >= http.StatusBadRequest && slices.Contains(assets, e.Type) {
			f.add("missing asset: %s has status %d", e.Response.URL, e.Response.Status)
		}
	case *page.EventJavascriptDialogOpening:
		f.add("dialog: %s", e.Message)
		f.dismiss()
	}
}

func (f *faults) add(format string, args ...any) {
	f.found = append(f.found, fmt.Sprintf(format, args...))
}

func (f *faults) checkRequest(address string) {
	u, err := url.Parse(address)
	if err != nil || strings.Contains(" http https ws wss ", " "+u.Scheme+" ") && !slices.Contains(f.hosts, u.Host) {
		f.add("request to another host: %s", address)
	}
}

func describe(objects ...*runtime.RemoteObject) string {
	var words []string
	for _, o := range objects {
		if o != nil {
			words = append(words, o.Description+string(o.Value))
		}
	}
	return strings.Join(words, " ")
}

func (f *faults) trust(host string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hosts = append(f.hosts, host)
}

func (f *faults) expect(text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.expected = append(f.expected, text)
}

// judge returns the faults that the test did not expect, and the expected faults that did not occur.
func (f *faults) judge() (unexpected, unmet []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	unexpected = slices.DeleteFunc(slices.Clone(f.found), func(fault string) bool {
		return slices.ContainsFunc(f.expected, func(text string) bool { return strings.Contains(fault, text) })
	})
	unmet = slices.DeleteFunc(slices.Clone(f.expected), func(text string) bool {
		return slices.ContainsFunc(f.found, func(fault string) bool { return strings.Contains(fault, text) })
	})
	return unexpected, unmet
}
