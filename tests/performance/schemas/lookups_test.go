//go:build rig

package schemas_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

const (
	// askedCount is the number of schema ids that the comparison looks up. Apicurio holds only these, which keeps
	// the run short.
	askedCount = 1000
	warmUp     = 5 * time.Minute
	roundTime  = 2 * time.Second
	// settleTime is a pause that keeps one server's JIT compilation and garbage collection out of the next server's
	// measurement.
	settleTime = time.Second
)

func BenchmarkLookUps(b *testing.B) {
	brokers := schemas.Brokers(b, 3)
	ours := fill(b, brokers[0].URL, schemaCount)
	theirs := fill(b, schemas.ApicurioAtFullSpeed(b), askedCount)
	var warming []float64
	for range rounds {
		warming = append(warming, theirs.rate(b, warmUp/rounds))
	}
	b.Logf("Apicurio's warm-up: %.0f", warming)
	id := leaderOf(b, brokers[0])
	leader, other := brokers[id-1].URL, brokers[id%len(brokers)].URL
	rows := []struct {
		name string
		registry
	}{
		{"apicurio", theirs},
		{"leader", registry{ours.client, leader, ours.ids[:askedCount]}},
		{"other", registry{ours.client, other, ours.ids[:askedCount]}},
		{"leader-all-ids", registry{ours.client, leader, ours.ids}},
		{"other-all-ids", registry{ours.client, other, ours.ids}},
	}
	for _, row := range rows {
		row.lookUpAll(b)
	}
	rates := make([][]float64, len(rows))
	for range rounds {
		for i, row := range rows {
			<-time.After(settleTime)
			rates[i] = append(rates[i], row.rate(b, roundTime))
		}
	}
	if leaderOf(b, brokers[0]) != id {
		b.Fatal("the leader has changed during the rounds: run it again")
	}
	for i, row := range rows {
		b.Logf("%-14s %5d ids, %.1f times Apicurio; rounds: %.0f", row.name, len(row.ids), median(rates[i])/median(rates[0]), rates[i])
		b.ReportMetric(median(rates[i]), row.name+"/s")
	}
}

func leaderOf(b *testing.B, broker schemas.Broker) int {
	metadata, err := kadm.NewClient(rig.NewClient(b, broker.Addr)).Metadata(b.Context(), kafka.SchemasTopic)
	check(b, err)
	id := metadata.Topics[kafka.SchemasTopic].Partitions[0].Leader
	if id < 1 {
		b.Fatalf("%s has no leader", kafka.SchemasTopic)
	}
	return int(id)
}

// rate returns the lookups of random schema ids per second. It writes the HTTP requests itself, because http.Client
// would use more of the CPUs that it shares with the server.
func (r registry) rate(b *testing.B, d time.Duration) float64 {
	server, err := url.Parse(r.url)
	check(b, err)
	var group errgroup.Group
	var count atomic.Int64
	start := time.Now()
	for range connections {
		group.Go(func() error {
			conn, err := new(net.Dialer).DialContext(b.Context(), "tcp", server.Host)
			if err != nil {
				return err
			}
			defer conn.Close()
			if err := conn.SetDeadline(start.Add(d + time.Minute)); err != nil {
				return err
			}
			var body bytes.Buffer
			for answers := bufio.NewReader(conn); time.Since(start) < d; {
				n := rand.IntN(len(r.ids))
				const request = "GET %s/schemas/ids/%d HTTP/1.1\r\nHost: %s\r\n\r\n"
				if _, err := fmt.Fprintf(conn, request, server.Path, r.ids[n], server.Host); err != nil {
					return err
				}
				answer, err := http.ReadResponse(answers, nil)
				if err != nil {
					return err
				}
				if err := errors.Join(r.checkAnswer(n, answer, &body), answer.Body.Close()); err != nil {
					return err
				}
				count.Add(1)
			}
			return nil
		})
	}
	check(b, group.Wait())
	return float64(count.Load()) / time.Since(start).Seconds()
}
