package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/internal/copying/schemaweb"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/brokertest"
)

// otherRegistry simulates a third-party schema registry: a proxy that exposes only the Confluent routes of a
// cluster's registry.
type otherRegistry struct {
	cliCluster
	url string
	// ignored is an HTTP method for which the proxy returns success without forwarding the request.
	ignored atomic.Value
}

func startOtherRegistry(t *testing.T) *otherRegistry {
	address := freeAddress()
	r := &otherRegistry{
		cliCluster: startCluster(t, brokertest.LoopbackOptions{Set: []string{"schema.registry.listen=" + address}})}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case strings.HasPrefix(q.URL.Path, "/holdfast"):
			http.NotFound(w, q)
		case strings.HasPrefix(q.URL.Path, "/moved"):
			http.Redirect(w, q, strings.TrimPrefix(q.RequestURI, "/moved"), http.StatusFound)
		case r.ignored.Load() == q.Method:
			http.Error(w, "1", http.StatusOK)
		default:
			proxy.ServeHTTP(w, q)
		}
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *otherRegistry) must(method, target, body string) string {
	r.t.Helper()
	c, err := schemaweb.New(schemaweb.Settings{URL: r.url}, env.Env{})
	if err != nil {
		r.t.Fatal(err)
	}
	defer c.Close()
	a, err := c.Ask(r.t.Context(), schema.Call{Method: method, Target: target, Body: []byte(body), AcceptsGUID: true})
	if err != nil || a.Status != http.StatusOK {
		r.t.Fatalf("%s %s: %s, %v", method, target, a.Body, err)
	}
	return string(a.Body)
}

// fill registers the schema IDs 1, 2 and 3. Schema 2 is soft-deleted, and schema 3 references schema 1.
func (r *otherRegistry) fill() *otherRegistry {
	r.must("PUT", "/mode", `{"mode":"IMPORT"}`)
	r.must("POST", "/subjects/price/versions", fmt.Sprintf(`{"id":1,"schema":%q}`, `{"type":"fixed","name":"Price","size":8}`))
	r.must("POST", "/subjects/orders-value/versions", `{"id":2,"schema":"\"int\""}`)
	r.must("POST", "/subjects/orders-value/versions",
		`{"id":3,"schema":"[\"int\",\"Price\"]","references":[{"name":"Price","subject":"price","version":1}]}`)
	r.must("DELETE", "/subjects/orders-value/versions/1", "")
	r.must("PUT", "/config/price", `{"compatibility":"FULL"}`)
	return r
}

func TestSchemaMoving_TheGuide(t *testing.T) {
	t.Parallel()
	from, to, file := startOtherRegistry(t).fill(), startOtherRegistry(t), filepath.Join(t.TempDir(), "schemas.json")
	g := readGuide(startOtherRegistry(t).cliCluster, "schemas.md#move-schemas")
	g.here = strings.NewReplacer("http://registry:8081", from.url, "http://other:8081", to.url, "schemas.json", file)
	g.run(4)
	fromFile := startOtherRegistry(t)
	fromFile.run("schema import -y "+file).want(t, 0, "3 ids")
	for _, r := range []*otherRegistry{to, fromFile} {
		for _, route := range []string{"/schemas?deleted=true", "/config/price"} {
			if got, want := r.must("GET", route, ""), from.must("GET", route, ""); got != want {
				t.Errorf("%s is %s, want %s", route, got, want)
			}
		}
		r.must("POST", "/subjects/orders-value/versions", `{"schema":"[\"long\",{\"type\":\"fixed\",\"name\":\"Price\",\"size\":8}]"}`)
	}
	g.p.run("schema export -y -O json "+to.url).want(t, 0, `"complete": true`, `"subjects": 0`)
	g.p.run("schema export "+file).want(t, 2, "This replaces")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, append([]byte("\uFEFF"), text...), 0o600); err != nil {
		t.Fatal(err)
	}
	g.p.run("schema import --dry-run "+file).want(t, 0)
}

func TestSchemaMoving_AnExportHasIDsWithoutVersions_AndIsReadBack(t *testing.T) {
	t.Parallel()
	here, to := startOtherRegistry(t).fill(), startOtherRegistry(t)
	here.run("schema delete orders-value --permanent -y").want(t, 0)
	here.run("schema delete price --permanent -y").want(t, 0)
	to.ignored.Store(http.MethodDelete)
	here.run("schema export -y "+to.url).want(t, 1, "is not there as it is here")
	to.ignored.Store("")
	here.run("schema export -y "+to.url).want(t, 0)
	for _, route := range []string{"/schemas/ids/1", "/schemas/ids/2", "/schemas/ids/3", "/subjects"} {
		if got, want := to.must("GET", route, ""), here.must("GET", route, ""); got != want {
			t.Errorf("%s is %s, want %s", route, got, want)
		}
	}
}

func TestSchemaMoving_InheritedMetadataGoesIntoAFileOrIsNamed(t *testing.T) {
	t.Parallel()
	here, to, file := startOtherRegistry(t), startOtherRegistry(t), filepath.Join(t.TempDir(), "schemas.json")
	here.must("POST", "/subjects/s/versions", `{"schema":"\"int\"","metadata":{"properties":{"owner":"shop"}}}`)
	here.must("POST", "/subjects/s/versions", `{"schema":"\"long\""}`)
	r := here.run("schema export -y --partial "+to.url).want(t, 1, `inherited metadata of 1 version of subject "s"`)
	if strings.Contains(r.out, "not there") {
		t.Errorf("more than the metadata is missing: %s", r.out)
	}
	here.run("schema export "+file).want(t, 0)
	to.run("schema import -y "+file).want(t, 0)
	to.run("schema describe s --version 2").want(t, 0, `"owner":"shop"`)
}

func TestSchemaMoving_NamesWhatItCannotTake(t *testing.T) {
	t.Parallel()
	here, other, file := startOtherRegistry(t), startOtherRegistry(t).fill(), filepath.Join(t.TempDir(), "schemas.json")
	importFile := func(text, flags string) result {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return here.run("schema import -y " + flags + " " + file)
	}
	importFile(`{}`, "").want(t, 1, "holdfast-schemas/1")
	importFile(`{"format":"holdfast-schemas/1","hidden":2}`, "").want(t, 1, "hidden")
	mixed := `{"format":"holdfast-schemas/1","schemas":[{"id":1,"schema":"\"long\""},{"id":9,"schema":"{"}]}`
	importFile(mixed, "").want(t, 1, "id 9 cannot be taken", "Nothing was changed")
	importFile(mixed, "--partial").want(t, 1, "imported from", "1 id")
	here.run("schema import -y "+other.url).want(t, 1, "id 1 stands for another schema here")
	here.run("schema export -y "+other.url).want(t, 1, "id 1 stands for another schema there")
	r := here.run("schema import -y "+strings.Replace(other.url, "//", "//ann:hush@", 1)+"/moved").want(t, 1, "HTTP 302")
	if strings.Contains(r.out+r.err, "hush") {
		t.Errorf("the password is shown: %s%s", r.out, r.err)
	}
}
