package schemalookup_test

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

	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/vfs"
)

func serve(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func fetch(ctx context.Context, t *testing.T, url string) (schemalookup.Schema, error) {
	t.Helper()
	c, err := schemalookup.New(schemalookup.Settings{URL: url}, vfs.OS{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.Fetch(ctx, schemalookup.ID{Number: 1})
}

func troubleOf(err error) schemalookup.FailureKind {
	if e, ok := errors.AsType[*schemalookup.UnavailableError](err); ok {
		return e.Kind
	}
	return 0
}

func TestFetch_OnlyTheRegistrysOwnWordMeansNotFound(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   schemalookup.FailureKind
	}{
		{404, `{"error_code":40403}`, 0}, {404, `{"error_code":404}`, schemalookup.Failed}, {404, `<html>`, schemalookup.Failed},
		{500, `{"error_code":40403}`, schemalookup.Failed}, {429, ``, schemalookup.Failed},
		{401, ``, schemalookup.Refused}, {403, ``, schemalookup.Refused},
		{200, `<html>Please log in`, schemalookup.Failed}, {200, `{}`, schemalookup.Failed}, {200, `null`, schemalookup.Failed},
	} {
		_, err := fetch(t.Context(), t, serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) }))
		if troubleOf(err) != c.want || errors.Is(err, schemalookup.ErrNotFound) != (c.want == 0) {
			t.Errorf("%d %s: %v", c.status, c.body, err)
		}
	}
}

func TestFetch_FollowsNoRedirect(t *testing.T) {
	other := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") })
	_, err := fetch(t.Context(), t, serve(t, func(w http.ResponseWriter, q *http.Request) { http.Redirect(w, q, other, http.StatusFound) }))
	if troubleOf(err) != schemalookup.Failed {
		t.Error(err)
	}
}

func TestFetch_AsksTheNextAddress(t *testing.T) {
	gone := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	there := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"schema":"x"}`) })
	if s, err := fetch(t.Context(), t, gone+", "+there); s.Text != "x" || s.Type != schemalookup.Avro {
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
		if troubleOf(err) != schemalookup.Failed || !strings.Contains(err.Error(), "more than") {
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
	if troubleOf(err) != schemalookup.NoResponse {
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

// Whatever characters follow the start of a password in a URL, the password must never be displayed.
func FuzzShowURL(f *testing.F) {
	for _, rest := range []string{"", "/x", "#", "?", ",http://b", "%", "@", " "} {
		f.Add(rest)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		for _, secret := range []string{"s3cret", "271828"} {
			url := "https://ann:" + secret + rest + "@registry:8081"
			s, err := schemalookup.Settings{}.With(schemalookup.URLProperty, url)
			said := fmt.Sprint(schemalookup.Show(schemalookup.URLProperty+"="+url), s, err)
			if strings.Contains(said, secret) && !strings.Contains(rest, secret) {
				t.Errorf("%s is shown as %s", url, said)
			}
		}
	})
}
