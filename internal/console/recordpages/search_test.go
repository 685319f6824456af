package recordpages

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
)

// allKeys returns the sorted keys of a search, from all its pages and their streams.
func (f fixture) allKeys(path string) (keys []string) {
	f.t.Helper()
	for next := []string{path}; len(next) > 0; {
		page := f.page(next[0])
		keys = append(keys, found(keyPattern, page.Body)...)
		progress := page.Body
		if strings.Contains(page.Body, "data-stream") {
			f.listen(page, func(e event) bool {
				keys = append(keys, found(keyPattern, e.HTML)...)
				if e.ID == "progress" {
					progress = e.HTML
				}
				return e.Do != "done"
			})
		}
		next = found(nextPattern, progress)
	}
	slices.Sort(keys)
	return keys
}

type order struct {
	key   string
	at    time.Time
	price int
}

func TestSearch_AgreesWithAPlainFilter_IfTimestampsAreOutOfOrder(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, WithTiming(Timing{Stream: time.Hour, Export: time.Hour, ExportBytes: 1 << 20}))
	f := fixture{c, t, c.Browser()}
	f.create("orders", 3)
	second := func(n int) time.Time { return time.Date(2026, 1, 31, 12, 0, n, 0, time.UTC) }
	random, cl := rand.New(rand.NewPCG(1, 2)), f.producer()
	var orders []order
	for range 10 {
		var batch []*kgo.Record
		for range 24 {
			n := len(orders)
			o := order{key: fmt.Sprint("k", n), at: second(n + random.IntN(120) - 60), price: random.IntN(2000)}
			orders = append(orders, o)
			batch = append(batch, &kgo.Record{Topic: "orders", Partition: random.Int32N(3), Key: []byte(o.key), Timestamp: o.at,
				Value: fmt.Appendf(nil, `{"price":%d}`, o.price)})
		}
		f.produce(cl, batch...)
	}
	from, until := orders[100].at, orders[230].at // Each limit is the timestamp of a record.
	fromQuery, untilQuery := fmt.Sprint("time=", from.UnixMilli()), fmt.Sprint("until=", until.UnixMilli())
	const above, below = "field=price&compare=above&with=1000", "field=price&compare=below&with=+1000+"
	for query, takes := range map[string]func(order) bool{
		fromQuery:                    func(o order) bool { return !o.at.Before(from) },
		untilQuery:                   func(o order) bool { return o.at.Before(until) },
		fromQuery + "&" + untilQuery: func(o order) bool { return !o.at.Before(from) && o.at.Before(until) },
		above:                        func(o order) bool { return o.price > 1000 },
		below + "&order=oldest":      func(o order) bool { return o.price < 1000 },
		above + "&" + fromQuery:      func(o order) bool { return o.price > 1000 && !o.at.Before(from) },
	} {
		var want []string
		for _, o := range orders {
			if takes(o) {
				want = append(want, o.key)
			}
		}
		slices.Sort(want)
		if got := f.allKeys("/topics/orders/records?" + query); !slices.Equal(got, want) {
			t.Errorf("the pages of %s have %d records %v, want %d: %v", query, len(got), got, len(want), want)
		}
		got := found(`"key":"([^"]*)"`, f.b.Get("/topics/orders/records/download?"+query).Body)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("the download of %s has %d records, want %d", query, len(got), len(want))
		}
	}
	for _, text := range []string{"1,000", "$100"} {
		f.want(f.b.Get("/topics/orders/records?field=price&compare=above&with="+url.QueryEscape(text)), http.StatusUnprocessableEntity,
			"is not a number", "!No record matches")
	}
}

func TestSearch_KeepsItsRelativeTimesWhenItContinues(t *testing.T) {
	began := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	first, err := parseSearch("orders", 1, url.Values{"time": {"-1h"}, "until": {"-5m"}}, began)
	if err != nil {
		t.Fatal(err)
	}
	g := &progress{Search: first}
	for address, now := range map[string]time.Time{g.Next(): began, g.Stream(): began, first.URL(""): began.Add(time.Minute)} {
		_, text, _ := strings.Cut(address, "?")
		query, err := url.ParseQuery(text)
		if err != nil {
			t.Fatal(err)
		}
		s, err := parseSearch("orders", 1, query, began.Add(time.Minute))
		from, before := now.Add(-time.Hour), now.Add(-5*time.Minute)
		if err != nil || !s.start.Time.Equal(from) || !s.filter.Before.Equal(before) {
			t.Errorf("%s searches from %v to %v (%v), want from %v to %v", address, s.start.Time, s.filter.Before, err, from, before)
		}
	}
}
