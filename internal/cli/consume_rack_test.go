package cli_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/node"
	"holdfast/tests/harness/brokertest"
)

var servedToConsumers = regexp.MustCompile(`(?m)^kafka_server_brokertopicmetrics_bytesout_total\{[^}]*topic="t"[^}]*\} (\S+)$`)

// bytesServed returns each broker's metric of the bytes that consumers have read from the topic "t".
func (p cliCluster) bytesServed() (each []string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for i := range p.Addresses {
		page, err := client.Get(p.URL(i) + "/metrics")
		p.Must(err)
		text, err := io.ReadAll(page.Body)
		p.Must(err)
		p.Must(page.Body.Close())
		served := "0"
		if m := servedToConsumers.FindSubmatch(text); m != nil {
			served = string(m[1])
		}
		each = append(each, served)
	}
	return each
}

func TestConsume_ReadsFromTheReplicaInItsRack(t *testing.T) {
	t.Parallel()
	p := startCluster(t, brokertest.LoopbackOptions{Brokers: 3,
		Node: func(o *node.Options) { o.Config.Rack = fmt.Sprint("rack-", o.Config.NodeID) }})
	p.run("topic create t -p 1 -r 3").want(t, 0)
	hf(t, "a\nb\n", "produce", "t", "-b", p.Addresses[0]).want(t, 0)
	for i := range p.Addresses {
		// The leader names a follower only while it has recently heard from it.
		p.Await(fmt.Sprintf("broker %d alone serves a consumer in its rack", i+1), func() bool {
			before := p.bytesServed()
			r := p.run(fmt.Sprintf(`consume t -o :end -f %%v\n -X client.rack=rack-%d`, i+1)).want(t, 0)
			if got := strings.Fields(r.out); !slices.Equal(got, []string{"a", "b"}) {
				t.Fatalf("consume prints %q, want a and b", got)
			}
			after := p.bytesServed()
			hasServed := after[i] != before[i]
			after[i] = before[i]
			return hasServed && slices.Equal(after, before)
		})
	}
}
