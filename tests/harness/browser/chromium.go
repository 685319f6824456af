//go:build rig

package browser

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"holdfast/tests/harness/rig"
)

// chromium is the single browser instance that all tests of this process share.
var chromium struct {
	once sync.Once
	ctx  context.Context
	stop func()
	err  error
}

func findChromium() (string, error) {
	if path := os.Getenv("HOLDFAST_CHROMIUM"); path != "" {
		return exec.LookPath(path)
	}
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("install it (apt install chromium), or name it in HOLDFAST_CHROMIUM")
}

// chromiumContext returns the chromedp context of the shared browser. The first call starts Chromium.
func chromiumContext(tb testing.TB) context.Context {
	tb.Helper()
	path, err := findChromium()
	if err != nil {
		rig.Missing(tb, "chromium", err.Error())
	}
	chromium.once.Do(func() {
		options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
			// Chromium does not start as root with its sandbox enabled.
			chromedp.StartTimeout(stepTimeout), chromedp.Flag("no-sandbox", os.Geteuid() == 0),
			chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
			chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1"))
		process, end := chromedp.NewExecAllocator(context.Background(), options...)
		ctx, leave := chromedp.NewContext(process)
		chromium.ctx, chromium.stop = ctx, func() { leave(); end() }
		if err := chromedp.Do(ctx); err != nil {
			chromium.err = fmt.Errorf("start %s: %w", path, err)
		}
	})
	if chromium.err != nil {
		tb.Fatal(chromium.err)
	}
	return chromium.ctx
}

// Main runs rig.Main, and then stops Chromium. Call it from TestMain.
func Main(m *testing.M) int {
	code := rig.Main(m)
	if chromium.stop != nil {
		chromium.stop()
	}
	return code
}
