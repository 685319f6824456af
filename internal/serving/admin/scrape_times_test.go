package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"holdfast/internal/serving/userstats"
)

func TestScrape_ANewUsersCountersBeginAtZeroForEachClient(t *testing.T) {
	var v View
	now := time.Unix(1000, 0)
	s := newScraper(func() View { return v })
	s.now = func() time.Time { return now }
	received := func(host string) string {
		now = now.Add(time.Second)
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.RemoteAddr = host + ":" + now.Format("1405")
		s.ServeHTTP(w, r)
		_, rest, _ := strings.Cut(w.Body.String(), `holdfast_user_received_bytes_total{user="job"} `)
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	received("first")
	received("second")
	v.Users = []userstats.User{{Name: "job", CountedSince: now.Add(time.Millisecond), Counts: userstats.Counts{Requests: 1, BytesIn: 70}}}
	for i, step := range [][2]string{{"first", "0"}, {"first", "70"}, {"second", "0"}, {"second", "70"}, {"new", "70"}} {
		if got := received(step[0]); got != step[1] {
			t.Errorf("scrape %d, by %s: %q, want %q", i, step[0], got, step[1])
		}
	}
}
