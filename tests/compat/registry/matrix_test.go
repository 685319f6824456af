//go:build rig

package registry_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

type record struct {
	variant
	job     job
	writer  string
	broker  int    // index of the broker whose registry the writer used
	builtID uint32 // builtID is the schema id that was returned when the schema was registered in advance.
}

func TestClientsReadEachOther(t *testing.T) {
	clients, brokers := buildClients(t), schemas.Brokers(t, 3)
	var records []record
	for _, c := range clients {
		records = append(records, writeAll(t, c, brokers)...)
	}
	passThroughTopic(t, brokers[0].Addr, records)
	for _, c := range clients {
		readAll(t, c, brokers, records)
	}
}

func prepare(t *testing.T, writer string, v variant, number int, brokers []schemas.Broker) record {
	j, customer := v.newJob(t, fmt.Sprint(writer, number))
	r := record{variant: v, job: j, writer: writer, broker: number % len(brokers)}
	r.job.Registry = brokers[r.broker].URL
	register := func(subject string, text schemas.Text) uint32 {
		id, err := text.Register(http.DefaultClient, brokers[0].URL, url.PathEscape(subject))
		check(t, err)
		return id
	}
	registersImports := v.format == protobuf && !v.isBuilt && writer != kafkajs
	if v.shape != plain && !registersImports {
		register(j.Schema.References[0].Subject, customer)
	}
	if v.isBuilt {
		r.builtID = register(j.Topic+"-value", j.Schema)
	}
	return r
}

func writeAll(t *testing.T, c client, brokers []schemas.Broker) (written []record) {
	var records []record
	var jobs []job
	for i, v := range variants() {
		if c.writes(v) {
			r := prepare(t, c.name, v, i, brokers)
			records, jobs = append(records, r), append(jobs, r.job)
		}
	}
	for i, got := range c.do(t, jobs) {
		switch r := records[i]; {
		case got.Error != "" || r.inHeader != (got.Header != nil):
			t.Errorf("%s writes %+v: header %x, error %q", c.name, r.variant, got.Header, got.Error)
		case r.isBuilt && !r.inHeader && binary.BigEndian.Uint32(got.Payload[1:]) != r.builtID:
			t.Errorf("%s writes %+v as %x, but the build has the id %x", c.name, r.variant, got.Payload, r.builtID)
		default:
			r.job.Payload, r.job.Header = got.Payload, got.Header
			written = append(written, r)
		}
	}
	return written
}

func passThroughTopic(t *testing.T, addr string, records []record) {
	ctx, cancel := context.WithTimeout(t.Context(), rig.Limit(time.Minute))
	defer cancel()
	cl := rig.NewClient(t, addr, kgo.ConsumeTopics("orders"))
	rig.CreateTopics(t, cl, rig.Topic{Name: "orders", Partitions: 1, Replicas: 3})
	for _, r := range records {
		check(t, cl.ProduceSync(ctx, r.sentTo("orders")).FirstErr())
	}
	for i := 0; i < len(records); {
		fetches := cl.PollFetches(ctx)
		check(t, fetches.Err())
		for _, got := range fetches.Records() {
			records[i].job.Payload, records[i].job.Header = got.Value, nil
			for _, header := range got.Headers {
				records[i].job.Header = header.Value
			}
			i++
		}
	}
}

func readAll(t *testing.T, c client, brokers []schemas.Broker, records []record) {
	records = slices.DeleteFunc(slices.Clone(records), func(r record) bool { return !c.reads(r.variant) })
	var jobs []job
	for _, r := range records {
		r.job.Value, r.job.Registry = "", brokers[(r.broker+1)%len(brokers)].URL
		jobs = append(jobs, r.job)
	}
	read, faults := map[string]int{}, map[string]int{}
	for i, got := range c.do(t, jobs) {
		r := records[i]
		switch isRead, fault := got.Error == "" && isSame(t, got.Value, r.job.Value), faultOfClient(r, c.name); {
		case isRead && fault == "":
			read[r.writer]++
		case isRead:
			t.Errorf("%s reads %+v of %s, although %s", c.name, r.variant, r.writer, fault)
		case fault == "":
			t.Errorf("%s reads %+v of %s as %q: %s", c.name, r.variant, r.writer, got.Value, got.Error)
		default:
			faults[fault]++
		}
	}
	t.Logf("%s has read, by writer: %v", c.name, read)
	for _, fault := range slices.Sorted(maps.Keys(faults)) {
		t.Logf("%s cannot read %d: %s", c.name, faults[fault], fault)
	}
}

func isSame(t *testing.T, a, b string) bool {
	var x, y any
	check(t, json.Unmarshal([]byte(a), &x))
	check(t, json.Unmarshal([]byte(b), &y))
	return reflect.DeepEqual(x, y)
}
