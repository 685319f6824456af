package cli_test

import (
	"html"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/cli/command"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/copying/archive"
	"holdfast/tests/harness/brokertest"
)

func TestArchive_EverybodyTellsOfItAndNobodyOfTheKeys(t *testing.T) {
	t.Parallel()
	const secret = "never-shown-secret"
	store := t.TempDir()
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"archive.url=" + store, "super.users=User:ANONYMOUS",
		"archive.s3.secret.access.key=" + secret, "archive.store.far.url=s3://far", "archive.store.far.s3.endpoint=http://127.0.0.1:1",
		"archive.store.far.s3.access.key.id=far", "archive.store.far.s3.secret.access.key=" + secret},
		Node: consoletest.Serve(pages.All()...)})
	browser := consoletest.NewBrowser(p.Loopback)
	browser.Await("/backups", "holdfast archive init -b "+p.Addresses[0])
	p.run("cluster health").want(t, 0, "! archive: archive.url is set, and no backups are made yet")
	p.run("topic create orders -p 1").want(t, 0)
	hf(t, "a\nb\n", "produce", "orders", "-b", p.Addresses[0]).want(t, 0)
	p.run("archive init --yes").want(t, 0)
	point := decoded[struct{ Point archive.Head }](t, p.run("archive point -O json").want(t, 0)).Point
	browser.Await("/backups", "List the restore points")
	browser.Await("/backups/points", point.Point)
	browser.Await("/backups/points", "ago, sound")
	if page := browser.Get("/backups/points?before=" + point.Point).Body; strings.Contains(page, "<td>"+point.Point) {
		t.Errorf("the page before a point has it: %s", page)
	}

	chunks, _ := filepath.Glob(filepath.Join(store, "*", "*", "0", "*.chunk")) // the pattern is valid
	if len(chunks) != 1 || os.Remove(chunks[0]) != nil {
		t.Fatalf("chunks: %q", chunks)
	}
	p.run("archive restore --topic orders --as copy --yes --no-wait").want(t, 0)
	shown := []string{
		browser.Await("/backups", "restore 1 has stopped in copy-0").Body,
		browser.Await("/backups", "Newest complete restore point").Body,
		browser.Get("/brokers/1").Body,
		p.run("cluster health").want(t, command.ExitBad, "- archive: restore 1 has stopped in copy-0", "holdfast archive finish 1").out,
		p.run("doctor -O json").want(t, command.ExitBad, `"backup-shares-disk"`).out,
		p.run("cluster config get").want(t, 0).out,
	}
	for route, want := range map[string]string{"/metrics": "holdfast_archive_restores_running 1", "/v1/archive": `"ownership":"owner"`} {
		answer, err := http.Get(p.URL(0) + route)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		if answer.Body.Close(); err != nil || !strings.Contains(string(body), want) {
			t.Fatalf("%s: %v, %s", route, err, body)
		}
		shown = append(shown, string(body))
	}
	for _, text := range shown {
		if strings.Contains(html.UnescapeString(text), secret) {
			t.Errorf("the key is in:\n%s", text)
		}
	}
}
