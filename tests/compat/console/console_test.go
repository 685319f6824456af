//go:build rig

package console_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/decodetest"
	"holdfast/tests/harness/browser"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

func TestMain(m *testing.M) { os.Exit(browser.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", rig.FreePort(t)) }

// run starts a program and waits until it listens on address. The program is killed when the test ends.
func run(t *testing.T, address, path string, args ...string) *rig.Process {
	t.Helper()
	home := rig.TempDir(t)
	p, err := rig.Start(rig.Command{Path: path, Args: args, Dir: home, Log: filepath.Join(home, "log"), Env: []string{"HOME=" + home}})
	must(t, err)
	t.Cleanup(p.Kill)
	for began := time.Now(); p.Alive() && time.Since(began) < rig.Limit(time.Minute); time.Sleep(50 * time.Millisecond) {
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			return p
		}
	}
	t.Fatalf("%s does not listen: %s", path, p.Tail(2000))
	return nil
}

// dev is a running `holdfast dev` process with one broker and a topic named "orders".
type dev struct {
	*rig.Process
	address, admin string
	client         *kgo.Client
}

func startDev(t *testing.T, settings ...string) dev {
	d := dev{address: freeAddress(t), admin: freeAddress(t)}
	args := []string{"dev", "--brokers", "1", "--data-dir", "data", "--listeners", "PLAINTEXT://" + d.address, "--admin-listen", d.admin}
	for _, s := range settings {
		args = append(args, "--set", s)
	}
	d.Process = run(t, d.address, rig.Binary(t), args...)
	d.client = rig.NewClient(t, d.address, kgo.DefaultProduceTopic("orders"))
	rig.CreateTopics(t, d.client, rig.Topic{Name: "orders", Partitions: 1})
	return d
}

// fromGuide returns the first code block of the console guide that is in the given language and contains text.
func fromGuide(t *testing.T, language, text string) string {
	guide, err := os.ReadFile(filepath.Join(rig.Root(), "docs", "guide", "console.md"))
	must(t, err)
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(guide), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("the guide has no block of %s with %s", language, text)
	return ""
}

const nginxFile = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	access_log off;
	server {
		listen %s;
		location / { access_log outside.log; return 404; }
		location = /favicon.ico { return 204; }
		%s
	}
}`

// startNginx starts nginx with the given location block and returns its URL. A request outside that location fails
// the test.
func startNginx(t *testing.T, location string) string {
	path, err := exec.LookPath("nginx")
	if err != nil {
		rig.Missing(t, "nginx", "install it (apt install nginx)")
	}
	dir, address := rig.TempDir(t), freeAddress(t)
	must(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxFile, address, location), 0o600))
	run(t, address, path, "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	t.Cleanup(func() {
		if outside, err := os.ReadFile(filepath.Join(dir, "outside.log")); err != nil || len(outside) > 0 {
			t.Errorf("outside of the path (%v):\n%s", err, outside)
		}
	})
	return "http://" + address
}

func TestConsoleBehindNginx(t *testing.T) {
	began := time.Now()
	d := startDev(t, append(strings.Fields(fromGuide(t, "properties", "admin.console.path")), "admin.console=auto")...)
	// nginx strips the location prefix if the proxy_pass target has a path.
	for i, target := range []string{d.admin, d.admin + "/"} {
		base := startNginx(t, strings.Replace(fromGuide(t, "nginx", "proxy_pass"), "127.0.0.1:9644", target, 1)) + "/holdfast/"
		p := browser.Open(t, base)
		p.Await("body", "opens only by a link")
		command := exec.CommandContext(t.Context(), rig.Binary(t), "console", "-b", d.address, "--url", base)
		command.Env = []string{"HOME=" + t.TempDir()}
		link, err := command.Output()
		must(t, err)
		p.Go(strings.TrimSpace(string(link)))
		p.Await("#health", "Healthy")
		p.AwaitTrue(`document.querySelectorAll("[data-plot] canvas").length === 3`)

		p.ClickText(".sidebar a", "Topics")
		p.ClickText("main a", "orders")
		p.ClickText(".tabs a", "Records")
		p.ClickText("button", "Live tail")
		p.Await("#progress", "Waiting for new records")
		must(t, d.client.ProduceSync(t.Context(), &kgo.Record{Value: fmt.Append(nil, "round ", i)}).FirstErr())
		p.Await("#rows", fmt.Sprint("round ", i))

		p.Go(base + "change/delete-topic?topic=orders")
		p.Type("input[name=typed]", "orders"+browser.Enter)
		p.Await("#notice", "was deleted")
		p.ClickText("a", "Deleted topics")
		p.ClickText("#deleted a", "Undelete")
		p.ClickText("button", "Undelete the topic")
		p.Await("#notice", "Topic orders is back")
		p.ClickText("button", "Log out")
		p.Await("body", "opens only by a link")
	}
	rig.Record(t, rig.Result{Rounds: 2, Seconds: time.Since(began).Seconds(),
		What: "the console works in Chromium under a path of nginx, with the guide's lines, whether nginx strips the path or not"})
}

func TestConsoleShowsWhatConfluentWrote(t *testing.T) {
	const login = "ann:hunter2"
	began, registry := time.Now(), decodetest.NewRegistry(t)
	d := startDev(t, "schema.registry.url="+registry.URL, "schema.registry.basic.auth.user.info="+login)
	written := schemas.Write(t, d.address, registry.URL, "orders", schemas.InFront)
	written = append(written, schemas.Write(t, d.address, registry.URL, "orders", schemas.InHeader)...)
	registry.Require("Basic " + base64.StdEncoding.EncodeToString([]byte(login)))

	records := "http://" + d.admin + "/topics/orders/records"
	p := browser.Open(t, records)
	for offset, want := range written {
		p.Go(fmt.Sprintf("%s/0/%d", records, offset))
		p.Await("h2", "Value "+want.Format+" · schema ")
		// The page resolves the escapes of some strings, which must be escaped again to be JSON.
		shown := browser.Eval[[]string](p, `[...document.querySelectorAll("#key pre, #value pre")].map(pre => [...pre.childNodes].map(
			e => e.matches?.(".rec-unescaped") ? JSON.stringify(e.textContent.slice(1, -1)) : e.textContent).join(""))`)
		if diff := cmp.Diff(everyDigit(t, want.Key, want.Value), everyDigit(t, shown...)); diff != "" {
			t.Errorf("offset %d, %s (-written +shown):\n%s", offset, want.Format, diff)
		}
	}
	p.Go(records)
	p.Type("[name=value]", "9223372036854775807"+browser.Enter)
	// The same order is stored in three formats, with the schema id in either of two places.
	p.Await("#progress", "6 records. That is all")
	if strings.Contains(d.Tail(1<<20), "hunter2") {
		t.Error("holdfast dev has printed the registry's password")
	}
	rig.Record(t, rig.Result{Rounds: len(written), Seconds: time.Since(began).Seconds(),
		What: "Chromium shows records of Confluent's Python serializers in three formats as they were written, to the last digit"})
}

// everyDigit parses JSON texts and keeps their numbers as strings, so that no precision is lost.
func everyDigit(t *testing.T, texts ...string) (all any) {
	t.Helper()
	in := json.NewDecoder(strings.NewReader("[" + strings.Join(texts, ",") + "]"))
	in.UseNumber()
	if err := in.Decode(&all); err != nil {
		t.Fatalf("%v: %s", err, texts)
	}
	return all
}
