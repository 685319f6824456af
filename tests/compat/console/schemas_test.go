//go:build rig

package console_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/tests/harness/browser"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// TestGuideToSchemas saves the files of the page, types its commands, and looks at the result in the console.
func TestGuideToSchemas(t *testing.T) {
	began, registry, dir := time.Now(), freeAddress(t), t.TempDir()
	d := startDev(t, "schema.registry.listen="+registry)
	text, err := os.ReadFile(filepath.Join(rig.Root(), "docs", "guide", "schemas.md"))
	must(t, err)
	page := strings.NewReplacer("127.0.0.1:8081", registry, "127.0.0.1:9092", d.address).Replace(string(text))
	for _, file := range regexp.MustCompile("(?s)this as `([^`]+)`:\n\n```\\w+\n(.*?)```").FindAllStringSubmatch(page, -1) {
		must(t, os.WriteFile(filepath.Join(dir, file[1]), []byte(file[2]), 0o600))
	}
	must(t, os.Symlink(rig.Binary(t), filepath.Join(dir, "holdfast")))
	var typed, want []string
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(page, -1) {
		for line := range strings.Lines(block[1]) {
			if command, is := strings.CutPrefix(line, "$ "); is {
				typed = append(typed, command)
			} else {
				want = append(want, line)
			}
		}
	}
	sh := exec.CommandContext(t.Context(), "sh", "-c", strings.Join(typed, ""))
	path := strings.Join([]string{dir, filepath.Dir(schemas.Python(t.Context(), t).Path), os.Getenv("PATH")}, ":")
	sh.Dir, sh.Stderr, sh.Env = dir, t.Output(), []string{"HOME=" + dir, "HOLDFAST_BROKERS=" + d.address, "PATH=" + path}
	out, err := sh.Output()
	if diff := cmp.Diff(strings.Join(want, ""), string(out)); diff != "" || err != nil {
		t.Fatalf("%v (-page +printed):\n%s", err, diff)
	}
	browser.Open(t, "http://"+d.admin+"/topics/orders/records/0/0").Await("body", `"item"`)
	browser.Open(t, "http://"+d.admin+"/brokers/schema?subject=orders-value").Await(".schema-lines", `"count"`)
	rig.Record(t, rig.Result{Rounds: len(typed), Seconds: time.Since(began).Seconds(),
		What: "commands of docs/guide/schemas.md print what the page shows, with Confluent's Python serializer"})
}
