package config

import (
	"strings"
	"testing"
	"time"
)

// A broker clamps a group's timeouts to its own bounds, even if the controller's differ, and keeps the heartbeat
// interval below the session timeout.
func TestGroupInForce_KeepsToThisBroker(t *testing.T) {
	b := &Broker{ConsumerGroups: ConsumerGroups{Session: 45 * time.Second, MinSession: 6 * time.Second, MaxSession: time.Minute,
		Heartbeat: 9 * time.Second, MinHeartbeat: time.Second, MaxHeartbeat: 15 * time.Second}}
	for _, c := range []struct {
		key, value string
		want       Group
	}{
		{GroupSessionKey, "90000", Group{time.Minute, 9 * time.Second}},
		{GroupSessionKey, "1000", Group{6 * time.Second, 2 * time.Second}},
		{GroupHeartbeatKey, "10", Group{45 * time.Second, time.Second}},
	} {
		if got := b.GroupInForce(map[string]string{c.key: c.value}); got != c.want {
			t.Errorf("%s=%s: %+v", c.key, c.value, got)
		}
	}
	_, err := b.ResolveGroup(nil, map[string]string{GroupSessionKey: "9000"})
	if err == nil || !strings.Contains(err.Error(), "must be shorter than the session timeout") {
		t.Errorf("a session as short as the heartbeat interval: %v", err)
	}
	stale := map[string]string{GroupSessionKey: "90000"}
	if _, err := b.ResolveGroup(stale, map[string]string{GroupSessionKey: "90000", GroupHeartbeatKey: "2000"}); err != nil {
		t.Errorf("a value beyond today's bounds keeps another from being set: %v", err)
	}
}
