//go:build unix

package cli_test

import (
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/sizetest"
	"holdfast/tests/manual/pages"
)

// tieredDev is a running `dev --tiered`.
type tieredDev struct {
	t             *testing.T
	broker, admin string
	secret        string // secret is the path of the broker secret.
}

func (d tieredDev) run(input, line string) result {
	d.t.Helper()
	if strings.HasPrefix(line, "archive ") {
		line += " -X broker.secret.file=" + d.secret
	}
	return hf(d.t, input, append(strings.Fields(strings.ReplaceAll(line, "'", "")), "-b", d.broker)...)
}

func (d tieredDev) wantPage(path string, says ...string) {
	d.t.Helper()
	got, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + d.admin + path)
	if err != nil {
		d.t.Fatal(err)
	}
	defer got.Body.Close()
	body, err := io.ReadAll(got.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	result{0, string(body), ""}.want(d.t, 0, says...)
}

// awaitTable waits until `topic describe events` includes the table, apart from sizes and padding.
func (d tieredDev) awaitTable(table string) {
	d.t.Helper()
	poll, late := time.NewTicker(250*time.Millisecond), time.After(forever)
	defer poll.Stop()
	for {
		out := d.run("", "topic describe events").out
		if strings.Contains(byChance.ReplaceAllString(out, ""), byChance.ReplaceAllString(table, "")) {
			return
		}
		select {
		case <-poll.C:
		case <-late:
			d.t.Fatalf("topic describe prints\n%s\nand the guide has\n%s", out, table)
		}
	}
}

// The recipes for production run on the directory of dev, because the commands do not depend on the kind of store.
func TestDev_TheGuideToTieredStorage(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	home, text := t.TempDir(), pages.Guide(t, "tiering.md")
	dev := startDev(t, home, "--tiered", "--brokers", "1")
	ready := dev.next("ready").Brokers[0]
	d := tieredDev{t, ready.Listener, ready.Admin, filepath.Join(home, "holdfast", "broker.secret")}
	d.run("", "topic create orders -p 1").want(t, 0)
	for _, block := range regexp.MustCompile("(?s)```(sh|text|console)\n(.*?)```").FindAllStringSubmatch(text, -1) {
		switch lines := strings.Split(strings.TrimSpace(block[2]), "\n"); {
		case block[1] == "text":
			d.awaitTable(block[2])
		case block[1] == "console":
			d.run("", strings.TrimPrefix(lines[0], "$ holdfast ")).want(t, 0).prints(t, strings.Join(lines[1:], "\n")+"\n")
		case lines[0] != "holdfast dev --tiered":
			for _, line := range lines {
				_, command, _ := strings.Cut(line, "holdfast ")
				if r := d.run(numbered(1, 1001), command); command != "doctor" || r.out == "" { // A single broker has risks.
					r.want(t, 0)
				}
			}
		}
	}
	d.run("", "topic describe events --short").want(t, 0, "on the disks", "in the store")
	d.run("", "topic describe events -O json").want(t, 0, "local_start_offset", "stored_bytes")
	d.run("name: events\nconfigs: {cleanup.policy: delete}", "topic apply -f -").want(t, 0, "events: unchanged")
	d.run("", "topic list -O wide").want(t, 0, "STORED SIZE")
	d.run("", "archive status -O wide").want(t, 0, "Tiered: ", "TIERED TOPIC")
	d.run("", "schema check events").want(t, 0, "(1000 evicted records) from the store")
	d.run("", "topic alter events --set retention.bytes=1000000").want(t, 0, "1000 evicted records")
	d.wantPage("/metrics", `holdfast_tier_stored_bytes{topic="events"}`, "holdfast_tier_stuck_partitions 0")
	d.wantPage("/topics/events/partitions", "Where the records are", "offsets 0 to 999")
	d.wantPage("/topics/events/records?value=7", "(1000 evicted records) from the store")
	d.wantPage("/topics/events/records/0/5", "only the store has this record")
	dev.stop()

	dev = startDev(t, home, "--brokers", "1") // The store stays in use without the flag.
	defer dev.stop()
	d.broker = dev.next("ready").Brokers[0].Listener
	d.run("", `consume events -o :end -f %v\n`).want(t, 0).prints(t, numbered(1, 1001))
	d.run("", "topic delete events -y").want(t, 0)
	d.run("", "topic purge events --dry-run").want(t, 0, "in the store")
}
