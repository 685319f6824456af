package config_test

import (
	"math"
	"testing"

	"holdfast/internal/config"
)

type pairs = map[string]string

func brokerWith(t *testing.T, file pairs) *config.Broker {
	t.Helper()
	var settings []config.Setting
	for key, value := range file {
		settings = append(settings, config.Setting{Key: key, Value: value})
	}
	b, _, err := config.Load(config.Sources{File: settings})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestInForce_AContradictionKeepsTheOtherSettings(t *testing.T) {
	b := brokerWith(t, nil).InForce(pairs{config.MaxCompactionLagKey: "3600000"}, nil)
	got, invalid := b.TopicInForce(pairs{"cleanup.policy": "compact", "retention.ms": "-1", "min.compaction.lag.ms": "86400000"})
	if got.Delete || !got.Compact || got.RetentionMs != -1 || got.MinCompactionLagMs != 86400000 || got.MaxCompactionLagMs != 86400000 {
		t.Errorf("%+v", got)
	}
	if len(invalid) != 1 || !invalid[0].Resolved || got.DeleteRetentionMs == math.MaxInt64 {
		t.Errorf("delete.retention.ms=%d, doubts %v", got.DeleteRetentionMs, invalid)
	}
	b = brokerWith(t, pairs{config.MinCompactionLagKey: "9"})
	b = b.InForce(pairs{config.MaxCompactionLagKey: "5", config.RetentionMsKey: "-1"}, nil)
	if got, _ = b.TopicInForce(nil); got.RetentionMs != -1 || got.MaxCompactionLagMs != 9 {
		t.Errorf("a default that contradicts the file: %+v", got)
	}
}

func TestInForce_WhatIsInvalidStopsDeletionWhereItApplies(t *testing.T) {
	for name, c := range map[string]struct {
		cluster, own, topic pairs
		held, offsetsHeld   bool
	}{
		"nothing":                  {},
		"a topic's value":          {topic: pairs{"retention.ms": "1d"}, held: true},
		"a topic's key":            {topic: pairs{"retention.days": "1"}, held: true},
		"a default":                {cluster: pairs{config.RetentionMsKey: "1d"}, held: true},
		"a default of one broker":  {own: pairs{config.RetentionMsKey: "1d"}, held: true},
		"an overridden default":    {cluster: pairs{config.RetentionMsKey: "1d"}, topic: pairs{"retention.ms": "5"}},
		"a key that nobody knows":  {cluster: pairs{"keep.all": "true"}, topic: pairs{"retention.ms": "5"}, held: true, offsetsHeld: true},
		"a key that needs a start": {cluster: pairs{config.OffsetsRetentionKey: "1"}, held: true, offsetsHeld: true},
		"the pause":                {cluster: pairs{config.DeletionPausedKey: "TRUE"}, held: true, offsetsHeld: true},
		"a misspelt pause":         {cluster: pairs{config.DeletionPausedKey: "yes"}, held: true, offsetsHeld: true},
		"no pause":                 {cluster: pairs{config.DeletionPausedKey: "false"}},
	} {
		b := brokerWith(t, pairs{config.RetentionMsKey: "3000", config.RetentionBytesKey: "1"}).InForce(c.cluster, c.own)
		got, _ := b.TopicInForce(c.topic)
		keepsAll := got.RetentionMs == -1 && got.RetentionBytes == -1 && got.MinCompactionLagMs == math.MaxInt64 &&
			got.DeleteRetentionMs == math.MaxInt64
		held := got.DeleteRetentionMs == math.MaxInt64
		if held != c.held || keepsAll != c.held || (b.OffsetsRetention == config.Unbounded) != c.offsetsHeld {
			t.Errorf("%s: offsets are kept for %s, topic %+v", name, b.OffsetsRetention, got)
		}
	}
}

func TestInForce_WhatIsInvalidPromisesNoLess(t *testing.T) {
	file := brokerWith(t, pairs{"durability": "page-cache", "acks.policy": "allow"})
	b := file.InForce(pairs{"durability": "?", "acks.policy": "?", "security.mode": "?", "max.connections": "7"}, nil)
	got, _ := b.TopicInForce(nil)
	if got.Durability != config.DurabilityFsync || got.AcksPolicy != config.AcksUpgrade || b.Access.Mode != config.SecurityEnforce {
		t.Errorf("%s, %s, %s", got.Durability, got.AcksPolicy, b.Access.Mode)
	}
	if b.Connections != 7 || len(b.InvalidSettings()) != 3 {
		t.Errorf("max.connections %d, doubts %v", b.Connections, b.InvalidSettings())
	}
	if got, _ = file.TopicInForce(pairs{"durability": "?"}); got.Durability != config.DurabilityFsync {
		t.Errorf("a topic's invalid durability is %s", got.Durability)
	}
}

func TestOffsetsRetention_DoesNotWrapAround(t *testing.T) {
	if got := brokerWith(t, pairs{config.OffsetsRetentionKey: "2147483647"}).OffsetsRetention; got != config.Unbounded {
		t.Errorf("offsets are kept for %s", got)
	}
}

func TestResolveTopic_AnEmptyCleanupPolicyKeepsEverything(t *testing.T) {
	if got, err := config.ResolveTopic(nil, pairs{"cleanup.policy": ""}); err != nil || got.Delete || got.Compact {
		t.Errorf("%+v, %v", got, err)
	}
}
