package web

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

func TestAssets_AreSmallAndLoadNothingFromOutside(t *testing.T) {
	outside := regexp.MustCompile(`(url\(|@import|src=|fetch\()\s*["']?(https?:)?//`)
	size := 0
	err := fs.WalkDir(assets, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		got := httptest.NewRecorder()
		Assets("").ServeHTTP(got, httptest.NewRequest(http.MethodGet, "/assets/"+e.Name(), nil))
		if got.Code != http.StatusOK || got.Header().Get("Content-Type") == "" || outside.Match(got.Body.Bytes()) {
			t.Errorf("%s: status %d, headers %v, outside: %q", name, got.Code, got.Header(), outside.Find(got.Body.Bytes()))
		}
		size += got.Body.Len()
		return nil
	})
	const most = 200_000 // leaves 50 KB for the pages' own styles
	if err != nil || size == 0 || size > most {
		t.Errorf("%d bytes, error %v", size, err)
	}
}

func TestFuncs(t *testing.T) {
	for _, c := range [][2]string{
		{Count(0), "0"}, {Count(-123456), "-123,456"}, {Count(1234567), "1,234,567"},
		{Sentence("retention.ms is low"), "retention.ms is low."}, {Sentence("it ends."), "It ends."}, {Sentence(" "), ""},
		{string(prose("run `a <b>` or ` <i>")), "Run <code>a &lt;b&gt;</code> or ` &lt;i&gt;."},
		{string(advice("see `holdfast acl list <b>` for `a`")), "see <code>holdfast acl list &lt;b&gt;</code> for `a`"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

// A Host header is accepted only if it is an IP address, localhost or a configured name, however it is spelled.
func FuzzIsKnown(f *testing.F) {
	for _, seed := range []string{"", ".", ":80", "localhost.", "known.example:1", "known.example.other.example", "[::1]:9644",
		"other.example#localhost", "localhost@other.example", "127.0.0.1.other.example", "[other.example]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, header string) {
		name := strings.TrimSuffix((&url.URL{Host: header}).Hostname(), ".")
		_, notAddress := netip.ParseAddr(name)
		mayPass := notAddress == nil || strings.EqualFold(name, "localhost") || strings.EqualFold(name, "known.example")
		if got := isKnownHost([]string{"", "known.example"}, header); got != mayPass {
			t.Errorf("%q is known: %t", header, got)
		}
	})
}
