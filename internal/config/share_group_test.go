package config

import (
	"strings"
	"testing"
	"time"
)

func brokerWith(t *testing.T, file ...Setting) *Broker {
	t.Helper()
	b, _, err := Load(Sources{File: file, Hostname: "localhost"})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestShareGroupInForce(t *testing.T) {
	b := brokerWith(t, Setting{Key: "group.share.min.record.lock.duration.ms", Value: "1000"},
		Setting{Key: "group.share.min.session.timeout.ms", Value: "1000"},
		Setting{Key: "group.share.min.heartbeat.interval.ms", Value: "100"})
	want := ShareGroup{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, LockDuration: 30 * time.Second,
		DeliveryLimit: 5, InFlightLimit: 2000, Renew: true, CopyRecord: true, BackoffMax: 10 * time.Minute}
	if got := b.ShareGroupInForce(nil); got != want {
		t.Errorf("the defaults: %+v", got)
	}
	stored, err := b.ResolveGroup(nil, map[string]string{ShareSessionKey: "1000", ShareHeartbeatKey: " 200", ShareLockKey: "1000",
		ShareDeliveryLimitKey: "2", ShareInFlightKey: "100", ShareIsolationKey: "read_committed ", ShareResetKey: "by_duration:PT1H",
		ShareRenewKey: "FALSE", DeadLetterTopicKey: " dlq.jobs", DeadLetterCopyKey: "False", ShareBackoffKey: "5000",
		ShareBackoffMaxKey: "60000"})
	want = ShareGroup{SessionTimeout: time.Second, HeartbeatInterval: 200 * time.Millisecond, LockDuration: time.Second, DeliveryLimit: 2,
		InFlightLimit: 100, ReadCommitted: true, Reset: ShareReset{Back: time.Hour}, DeadLetterTopic: "dlq.jobs",
		Backoff: 5 * time.Second, BackoffMax: time.Minute}
	if got := b.ShareGroupInForce(stored); err != nil || got != want {
		t.Errorf("every setting: %+v, %v", got, err)
	}
	if got := brokerWith(t).ShareGroupInForce(stored); got.LockDuration != 15*time.Second || got.SessionTimeout != 45*time.Second {
		t.Errorf("a broker with other bounds: %+v", got)
	}
	b.ShareGroups.DeliveryLimit, b.ShareGroups.InFlightLimit = Bounded{Default: 1}, Bounded{Default: 50_000}
	got := b.ShareGroupInForce(map[string]string{ShareResetKey: "of a later version"})
	if got.DeliveryLimit != 2 || got.InFlightLimit != 10_000 || !got.Reset.Earliest {
		t.Errorf("what cannot be obeyed: %+v", got)
	}
}

func TestResolveGroup_RefusesWhatAShareGroupCannotHave(t *testing.T) {
	b := brokerWith(t, Setting{Key: "group.share.min.session.timeout.ms", Value: "1000"})
	for _, c := range []struct{ key, value, says string }{
		{ShareLockKey, "14999", "expected 15000 to 3600000; the brokers' group.share.min.record.lock.duration.ms and"},
		{ShareBackoffKey, "86400001", "86400000"},
		{ShareDeliveryLimitKey, "11", "group.share.max.delivery.count.limit"},
		{ShareInFlightKey, "4001", "group.share.max.partition.max.record.locks"},
		{ShareSessionKey, "5000", "must be shorter than the session timeout"},
		{ShareIsolationKey, "serializable", "read_committed"},
		{ShareResetKey, "none", "by_duration:P1DT12H"},
		{DeadLetterTopicKey, "orders", `begin with "dlq."`},
		{"share.assignor.offload.enable", "true", "every member gets every partition"},
		{"share.record.lock.duration", "20000", ShareLockKey},
	} {
		if _, err := b.ResolveGroup(nil, map[string]string{c.key: c.value}); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s=%s: %v", c.key, c.value, err)
		}
	}
}

// Invalid values of these settings only cause a warning, because versions without share groups started with any
// number.
func TestUnusableSettingsOfShareGroupsOnlyWarn(t *testing.T) {
	for _, k := range shareBrokerTable {
		if k.Type != Int {
			continue
		}
		b, warnings, err := Load(Sources{File: []Setting{{Key: k.Name, Value: "0"}}, Hostname: "localhost"})
		if err != nil || len(warnings) != 1 || b.ShareGroups != brokerWith(t).ShareGroups {
			t.Errorf("%s=0: %v, %v", k.Name, warnings, err)
		}
	}
}

var shareResets = map[string]time.Duration{
	"P2D": 48 * time.Hour, "p1dt1h1m1.5s": 25*time.Hour + 61500*time.Millisecond, "PT0,25S": 250 * time.Millisecond,
	"PT90M": 90 * time.Minute, "PT0S": 0, "P106752D": Unbounded, "PT99999999999999999999H": Unbounded,
	"": -1, "P": -1, "PT": -1, "P1DT": -1, "P1W": -1, "-PT1H": -1, "PT-1H": -1, "PT1S1M": -1, "1h": -1,
}

func TestParseShareReset(t *testing.T) {
	for text, want := range shareResets {
		if got, err := parseShareReset("by_duration:" + text); (err != nil) != (want < 0) || got != (ShareReset{Back: max(want, 0)}) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

func FuzzParseShareReset(f *testing.F) {
	for text := range shareResets {
		f.Add("by_duration:" + text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := parseShareReset(text); got.Back < 0 || got.Earliest != (text == "earliest") {
			t.Errorf("%q: %+v", text, got)
		}
	})
}
