//go:build rig

package browser_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/tests/harness/browser"
)

func TestRecords_ThreeFormatsAreReadableToTheLastDigit(t *testing.T) {
	t.Parallel()
	fake := decodetest.NewRegistry(t)
	fake.Fake.SeedSchema("text", 1, decodetest.FreeID, sr.Schema{Schema: `"string"`})
	c := consoletest.Start(t, consoletest.Options{}, pages.With(fake.Client(t))...)
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	const markup = "<img src=x onerror=alert(1)>"
	samples := append(decodetest.Samples(),
		decodetest.Sample{Value: decodetest.Framed(decodetest.FreeID, string(rune(2*len(markup)))+markup), JSON: `"` + markup + `"`})
	put := func() {
		for _, s := range samples {
			putOrders(t, c.Client, &kgo.Record{Value: s.Value})
		}
	}
	put()
	// Retry until each sample decodes, because on a busy machine the registry may be too slow for a single page
	// load.
	for _, s := range samples {
		c.Browser().Await("/topics/orders/records", s.JSON)
	}
	p := browser.Open(t, c.URL(0)+"/topics/orders/records?live=1")
	p.Await("#progress", "Waiting for new records")
	put()
	for _, s := range samples {
		p.Await("#rows", s.JSON)
	}
	if p.Count("#rows img") > 0 {
		t.Error("a field has become an element")
	}

	p.Type("[name=value]", "9007199254740993"+browser.Enter)
	p.Await("#progress", "2 records. That is all")
	p.Click("#rows summary")
	p.Await("#rows h3", "Avro · schema 2 · shop.Order")
	p.ClickText("#rows a", "Open this record")
	p.Await("h2", "offset 4")
	if text := p.Text("pre"); !strings.Contains(text, `"id": 9007199254740993,`) || !strings.Contains(text, `"1234567890123456789.05"`) {
		t.Errorf("the page shows %s", text)
	}
	p.ClickText("a", "Hex")
	p.Await("pre", "00 00 00 00 02 82 80")
}
