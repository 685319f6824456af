package cluster_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// A status report must come from the broker that was asked. It must allow comparing the brokers' authorization
// settings, without revealing the user names in them.
func TestReport_OfWhoeverIsAsked(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 2104})
		said := func(settings ...config.Setting) map[string]string {
			f.Settings = settings
			f.StartAll()
			defer f.StopAll()
			c := f.Client()
			defer c.Close()
			s := brokertest.StatusOf(t, c.Broker(2), kafka.NoBroker)
			if s.Broker != 2 {
				t.Errorf("broker %d answers", s.Broker)
			}
			return s.AccessSettings
		}
		plain := said(brokertest.Setting("super.users", "User:ANONYMOUS;User:root"))
		same := said(brokertest.Setting("super.users", "User:root; User:ANONYMOUS"))
		other := said(brokertest.Setting("super.users", "User:ANONYMOUS"), brokertest.Setting("allow.everyone.if.no.acl.found", "true"),
			brokertest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
		for _, key := range []string{"super.users", "allow.everyone.if.no.acl.found", "authorizer.class.name"} {
			if plain[key] != same[key] || plain[key] == other[key] || strings.Contains(plain[key], "root") {
				t.Errorf("%s: %q and %q should agree, and %q differ", key, plain[key], same[key], other[key])
			}
		}
	})
}
