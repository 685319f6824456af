package producerpages_test

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/producerpages"
)

const markup = `a/"><img src=x>&user=` + "\u202e"

func want(t *testing.T, got consoletest.Response, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got.Text(), text) {
			t.Errorf("%s does not say %q:\n%s", got.URL, text, got.Text())
		}
	}
	if got.Status != http.StatusOK || strings.Contains(got.Body, "<img src=x") || strings.Contains(got.Body, "\u202e") {
		t.Errorf("%s: status %d, or a name is not text:\n%s", got.URL, got.Status, got.Body)
	}
}

func TestPages_ShowSignsWithTheirCure_AndWhatIsMissing(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Brokers: 3}, producerpages.Pages())
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 3, map[string]*string{"max.message.bytes": new("10")}, "orders"); err != nil {
		t.Fatal(err)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.ClientID(markup), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr() == nil {
		t.Fatal("the record was taken")
	}
	b := c.Browser()
	list := b.Await("/brokers/producers", "1 send refused")
	want(t, list, "orders", "acks=all", "Brokers cannot see")
	link := html.UnescapeString(regexp.MustCompile(`/brokers/producer\?[^"]+`).FindString(list.Body))
	want(t, b.Get(link), "MESSAGE_TOO_LARGE", "kgo.ProducerBatchMaxBytes", "kgo.DisableIdempotentWrite()", "holdfast producer accept")
	want(t, b.Get("/brokers/producers?q=nobody"), "No producer was found")
	want(t, b.Get("/brokers/producers?topic=other"), "No producer was found")
	c.Stop(2)
	b.Await("/brokers/producers?topic=orders", "Producer errors may be missing")
}

func TestPages_NeedTheRightToDescribeTheCluster(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true}, producerpages.Pages())
	c.AddUser("guest")
	for _, path := range []string{"/brokers/producers", "/brokers/producer?client_id=x"} {
		want(t, c.Login("admin").Get(path), "No producer was found")
		if got := c.Login("guest").Get(path); got.Status != http.StatusForbidden {
			t.Errorf("%s: status %d", path, got.Status)
		}
	}
}
