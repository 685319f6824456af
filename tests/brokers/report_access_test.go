package brokers_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// A status report must come from the broker that was asked. It must allow comparing the brokers' authorization
// settings, without revealing the user names in them.
func TestReport_OfWhoeverIsAsked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2104, 2)
		said := func(settings ...config.Setting) map[string]string {
			f.extra = settings
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			s := statusOf(t, c.Broker(2), kafka.NoBroker)
			if s.Broker != 2 {
				t.Errorf("broker %d answers", s.Broker)
			}
			return s.Access
		}
		plain := said(setting("super.users", "User:ANONYMOUS;User:root"))
		same := said(setting("super.users", "User:root; User:ANONYMOUS"))
		other := said(setting("super.users", "User:ANONYMOUS"), setting("allow.everyone.if.no.acl.found", "true"),
			setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
		for _, key := range []string{"super.users", "allow.everyone.if.no.acl.found", "authorizer.class.name"} {
			if plain[key] != same[key] || plain[key] == other[key] || strings.Contains(plain[key], "root") {
				t.Errorf("%s: %q and %q should agree, and %q differ", key, plain[key], same[key], other[key])
			}
		}
	})
}
