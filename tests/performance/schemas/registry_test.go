//go:build rig

package schemas_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

const (
	schemaCount = 10_000
	connections = 16
	rounds      = 5
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

func recordName(n int) string { return fmt.Sprintf("Order%05d", n) }

// avroText returns the nth test schema, which is 1 to 2 KB in size.
func avroText(n int) schemas.Text {
	fields := make([]string, 10+n%10)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"name":"attribute_%d","type":["null","string"],"doc":"Column %d of the table %05d","default":null}`,
			i, i, n)
	}
	return schemas.Text{Type: "AVRO",
		Schema: fmt.Sprintf(`{"type":"record","name":%q,"namespace":"shop","fields":[%s]}`, recordName(n), strings.Join(fields, ","))}
}

// registry is a schema registry under test. ids[n] is the id of avroText(n).
type registry struct {
	client *http.Client
	url    string
	ids    []uint32
}

// fill registers count schemas, each under its own subject.
func fill(b *testing.B, url string, count int) registry {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: connections, DisableCompression: true}, Timeout: time.Minute}
	r := registry{client, url, make([]uint32, count)}
	r.each(b, func(n int) (err error) {
		r.ids[n], err = avroText(n).Register(client, url, recordName(n)+"-value")
		return err
	})
	return r
}

func (r registry) each(b *testing.B, do func(n int) error) {
	var group errgroup.Group
	group.SetLimit(connections)
	for n := range r.ids {
		group.Go(func() error { return do(n) })
	}
	check(b, group.Wait())
}

func (r registry) lookUp(n int, body *bytes.Buffer) error {
	answer, err := r.client.Get(fmt.Sprint(r.url, "/schemas/ids/", r.ids[n]))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	return r.checkAnswer(n, answer, body)
}

func (r registry) checkAnswer(n int, answer *http.Response, body *bytes.Buffer) error {
	body.Reset()
	if _, err := body.ReadFrom(answer.Body); err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK || !bytes.Contains(body.Bytes(), []byte(recordName(n))) {
		return fmt.Errorf("id %d at %s: %s: %.300s", r.ids[n], r.url, answer.Status, body)
	}
	return nil
}

func (r registry) lookUpAll(b *testing.B) {
	r.each(b, func(n int) error { return r.lookUp(n, &bytes.Buffer{}) })
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
