//go:build rig

package production_test

import (
	"bytes"
	"testing"

	"holdfast/tests/harness/production"
)

// The packets between brokers 1 and 2 are captured while broker 1 restarts. They must have handshakes of TLS 1.3.
func TestBrokersUseTLS13(t *testing.T) {
	production.Run(t, production.Options{}, func(c *production.Cluster) {
		must(t, c.CreateTopics(events))
		must(t, c.Node(1).Stop(waitTimeout))
		record, version13, handshakes := []byte{22, 3, 3}, []byte{0, 43, 0, 2, 3, 4}, 0
		c.Link(1, 2).Observe(func(packet []byte) {
			if bytes.Contains(packet, record) && bytes.Contains(packet, version13) {
				handshakes++
			}
		})
		must(t, c.Node(1).Start())
		spreadLeaders(t, c, events.Name)
		must(t, c.WaitISR(waitTimeout, events.Name))
		c.Link(1, 2).Observe(nil)
		if t.Logf("captured %d ServerHello messages of TLS 1.3", handshakes); handshakes == 0 {
			t.Error("the brokers do not use TLS 1.3")
		}
	})
}
