package registry_test

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/platform/vfs"
)

func serve(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func fetch(ctx context.Context, t *testing.T, url string) (registry.Schema, error) {
	t.Helper()
	c, err := registry.New(registry.Settings{URL: url}, vfs.OS{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.Fetch(ctx, registry.ID{Number: 1})
}

func troubleOf(err error) registry.FailureKind {
	if e, ok := errors.AsType[*registry.UnavailableError](err); ok {
		return e.Kind
	}
	return 0
}

func TestFetch_OnlyTheRegistrysOwnWordMeansNotFound(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   registry.FailureKind
	}{
		{404, `{"error_code":40403}`, 0}, {404, `{"error_code":404}`, registry.Failed}, {404, `<html>`, registry.Failed},
		{500, `{"error_code":40403}`, registry.Failed}, {429, ``, registry.Failed},
		{401, ``, registry.Refused}, {403, ``, registry.Refused},
		{200, `<html>Please log in`, registry.Failed}, {200, `{}`, registry.Failed}, {200, `null`, registry.Failed},
	} {
		_, err := fetch(t.Context(), t, serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) }))
		if troubleOf(err) != c.want || errors.Is(err, registry.ErrNotFound) != (c.want == 0) {
			t.Errorf("%d %s: %v", c.status, c.body, err)
		}
	}
}

func TestFetch_FollowsNoRedirect(t *testing.T) {
	other := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") })
	_, err := fetch(t.Context(), t, serve(t, func(w http.ResponseWriter, q *http.Request) { http.Redirect(w, q, other, http.StatusFound) }))
	if troubleOf(err) != registry.Failed {
		t.Error(err)
	}
}

func TestFetch_AsksTheNextAddress(t *testing.T) {
	gone := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	there := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"schema":"x"}`) })
	if s, err := fetch(t.Context(), t, gone+", "+there); s.Text != "x" || s.Type != registry.Avro {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestFetch_AnEndlessAnswerIsCutOff(t *testing.T) {
	for _, encoding := range []string{"identity", "gzip"} {
		_, err := fetch(t.Context(), t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", encoding)
			out := io.Writer(w)
			if encoding == "gzip" {
				out = gzip.NewWriter(w)
			}
			for err := error(nil); err == nil; {
				_, err = out.Write(make([]byte, 1<<20))
				w.(http.Flusher).Flush()
			}
		}))
		if troubleOf(err) != registry.Failed || !strings.Contains(err.Error(), "more than") {
			t.Errorf("%s: %v", encoding, err)
		}
	}
}

func TestFetch_AnAnswerThatStallsEndsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	_, err := fetch(ctx, t, serve(t, func(w http.ResponseWriter, q *http.Request) {
		fmt.Fprint(w, `{"schema":`)
		w.(http.Flusher).Flush()
		cancel()
		<-q.Context().Done()
	}))
	if troubleOf(err) != registry.NoResponse {
		t.Error(err)
	}
}

func TestFetch_ReferencesAreBounded(t *testing.T) {
	refer := func(text, subject string, versions ...int) string {
		var all []string
		for _, v := range versions {
			all = append(all, fmt.Sprintf(`{"name":"n","subject":%q,"version":%d}`, subject, v))
		}
		return fmt.Sprintf(`{"schema":%q,"references":[%s]}`, text, strings.Join(all, ","))
	}
	for want, answer := range map[string]func(version int) string{
		"refers to itself":    func(v int) string { return refer("", "s", v%3+1) },
		"than 100 references": func(v int) string { return refer("", "s", v+1, v+2) },
		"than 1048576 bytes":  func(v int) string { return refer(strings.Repeat("x", 300_000), "s", v+1) },
		`the subject ".."`:    func(int) string { return refer("", "..", 1) },
		"not in the registry": func(int) string { return refer("", "../../gone?x#", 1) },
	} {
		var requests atomic.Int32
		_, err := fetch(t.Context(), t, serve(t, func(w http.ResponseWriter, q *http.Request) {
			requests.Add(1)
			if q.RequestURI == "/subjects/..%2F..%2Fgone%3Fx%23/versions/1?deleted=true" {
				http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
				return
			}
			version, _ := strconv.Atoi(path.Base(q.URL.Path))
			fmt.Fprint(w, answer(version))
		}))
		if err == nil || !strings.Contains(err.Error(), want) || troubleOf(err) != 0 || requests.Load() > 101 {
			t.Errorf("after %d requests: %v, want %s", requests.Load(), err, want)
		}
	}
}

// FuzzShowURL puts anything behind the beginning of a password.
func FuzzShowURL(f *testing.F) {
	for _, rest := range []string{"", "/x", "#", "?", ",http://b", "%", "@", " "} {
		f.Add(rest)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		for _, secret := range []string{"s3cret", "271828"} {
			url := "https://ann:" + secret + rest + "@registry:8081"
			s, err := registry.Settings{}.With(registry.URLProperty, url)
			said := fmt.Sprint(registry.Show(registry.URLProperty+"="+url), s, err)
			if strings.Contains(said, secret) && !strings.Contains(rest, secret) {
				t.Errorf("%s is shown as %s", url, said)
			}
		}
	})
}
