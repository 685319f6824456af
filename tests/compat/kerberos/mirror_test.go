//go:build rig

package kerberos_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// kerberosKafka is Apache Kafka with one more listener, whose sessions are shorter than alice's tickets.
func (r *realms) kerberosKafka() (source rig.Place, address string) {
	places, err := rig.Cluster(rig.TempDir(r.t), 1)
	check(r.t, err)
	source = places[0]
	listeners, advertised, address := addListener(r.t, source, plaintext)
	kafka := sites.Kafka{Release: sites.Kafka44, JVM: r.jvm(), Set: append(r.lines(brokerExample, plaintext), advertised,
		"sasl.enabled.mechanisms=GSSAPI", // Kafka would need a login module for the example's SCRAM mechanisms.
		"listeners="+listeners+",CONTROLLER://"+source.Admin, "sasl.kerberos.service.name=kafka", "connections.max.reauth.ms=15000",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT")}
	check(r.t, rig.WaitReady(kafka, source, rig.StartBroker(r.t, kafka, source), 5*time.Minute))
	return source, address
}

func TestMirrorOfKafkaOutlastsItsTicket(t *testing.T) {
	t.Parallel()
	r := startRealms(t)
	r.admin(home, fmt.Sprint("modprinc -maxlife ", shortLife, " alice"))
	source, address := r.kerberosKafka()
	producer := rig.NewClient(t, source.Addr, kgo.DefaultProduceTopic("orders"))
	rig.CreateTopics(t, producer, rig.Topic{Name: "orders", Partitions: 1})
	h := sites.NewHoldfast(t, 1, append(sites.Link("old", address), r.lines(linkExample, plaintext)...)...)
	h.Confine(r.env...)
	h.Start()
	h.Do("mirror", "create", "old", "--topics", "orders", "--yes")
	began, reader := time.Now(), rig.NewClient(t, h.Addr())

	var written []string
	copyOne := func() {
		value := fmt.Sprint(len(written))
		written = append(written, value)
		check(t, producer.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		sites.Await(t, "the mirror has every record", func() error {
			copied := sites.Read(t, reader, "orders")[sites.Partition{Topic: "orders"}]
			if !slices.EqualFunc(copied, written, func(r *kgo.Record, value string) bool { return string(r.Value) == value }) {
				return fmt.Errorf("it has %d of %d", len(copied), len(written))
			}
			return nil
		})
	}
	copyOne()
	r.kdc.Kill()
	h.AwaitOutput("no KDC of the realm", "mirror", "status", "old")
	r.startKDC()
	for pace := time.Tick(5 * time.Second); time.Since(began) < refusedAfter+shortLife; <-pace {
		copyOne()
	}
	t.Logf("%d records in %v, with %d tickets of %v", len(written), time.Since(began).Round(time.Second),
		strings.Count(r.kdc.Tail(1<<20), "alice@"+home+" for kafka/localhost"), shortLife)
}
