package config

import (
	"strings"
	"testing"
	"time"
)

func TestStreamsGroupInForce(t *testing.T) {
	want := StreamsGroup{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, InitialDelay: 3 * time.Second}
	if got := Default().StreamsGroupInForce(nil); got != want {
		t.Errorf("defaults = %+v, want %+v", got, want)
	}
	b := brokerWith(t, Setting{Key: "group.streams.min.session.timeout.ms", Value: "6000"},
		Setting{Key: "group.streams.max.standby.replicas", Value: "5"},
		Setting{Key: "group.streams.heartbeat.interval.ms", Value: "7000"})
	stored, err := b.ResolveGroup(nil, map[string]string{StreamsSessionKey: "9000", StreamsStandbysKey: "5", StreamsDelayKey: "0"})
	want = StreamsGroup{SessionTimeout: 9 * time.Second, HeartbeatInterval: 7 * time.Second, Standbys: 5}
	if got := b.StreamsGroupInForce(stored); err != nil || got != want {
		t.Errorf("with overrides = %+v, %v, want %+v", got, err, want)
	}
	want = StreamsGroup{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, Standbys: 2}
	if got := Default().StreamsGroupInForce(stored); got != want {
		t.Errorf("on a broker with narrower bounds = %+v, want %+v", got, want)
	}
	_, err = b.ResolveGroup(nil, map[string]string{StreamsSessionKey: "7000"})
	if err == nil || !strings.Contains(err.Error(), "must be shorter than the session timeout") {
		t.Errorf("a session as long as the heartbeat interval: %v, want a refusal", err)
	}
}
