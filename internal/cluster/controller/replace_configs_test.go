package controller_test

import (
	"maps"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func replacementOf(r meta.Resource, words ...string) controller.AlterConfigs {
	c := changesOf(r, words...)
	c.Replace = true
	return c
}

func TestReplace_RemovesNoSettingOfBrokers(t *testing.T) {
	for r, words := range map[meta.Resource][]string{
		meta.ClusterResource(): {"delete.topic.enable=false", "log.retention.ms=-1", "security.mode=enforce", "max.connections=5",
			"log.retention.bytes=9", "min.insync.replicas=3", "log.cleaner.enable=false", "log.cleaner.threads=2"},
		meta.BrokerResource(2): {"log.cleaner.min.compaction.lag.ms=7", "max.connections=5"},
	} {
		w := newWorld(t, 3)
		w.wantChange(kafka.ErrNone, r, words...)
		want := maps.Clone(w.image.Config(r))
		want["message.max.bytes"], want["max.connections"] = "2000000", "6"
		code, warning := w.outcome(replacementOf(r, "message.max.bytes=2000000", "max.connections=6"))
		if got := w.image.Config(r); code != kafka.ErrNone || !maps.Equal(got, want) {
			t.Errorf("%s: %s, and the settings are %v; want %v", r, code, got, want)
		}
		if kept, _, _ := strings.Cut(words[0], "="); !strings.Contains(warning, kept) {
			t.Errorf("%s: the warning is %q; want it to name %s", r, warning, kept)
		}
	}
}

func TestReplace_IsRefusedIfItWouldOnlyRemoveSettingsOfBrokers(t *testing.T) {
	const both = "max.connections=5 message.max.bytes=2000000"
	for _, c := range []struct {
		resource       meta.Resource
		has, asks, fix string // An empty fix means that the request is accepted.
	}{
		{meta.ClusterResource(), both, "", "omits: max.connections, message.max.bytes."},
		{meta.ClusterResource(), both, "max.connections=5", "`holdfast cluster config set --delete KEY`"},
		{meta.BrokerResource(2), both, "max.connections=5", "`holdfast cluster config set --delete KEY --broker 2`"},
		{meta.ClusterResource(), both, both, ""},
		{meta.BrokerResource(2), "", "", ""},
	} {
		for _, validateOnly := range []bool{false, true} {
			w := newWorld(t, 3)
			w.wantChange(kafka.ErrNone, c.resource, strings.Fields(c.has)...)
			before := maps.Clone(w.image.Config(c.resource))
			request, want := replacementOf(c.resource, strings.Fields(c.asks)...), kafka.ErrInvalidRequest
			request.ValidateOnly = validateOnly
			if c.fix == "" {
				want = kafka.ErrNone
			}
			if code, text := w.outcome(request); code != want || !strings.Contains(text, c.fix) {
				t.Errorf("%+v: %s, %q; want %s", c, code, text, want)
			}
			if got := w.image.Config(c.resource); !maps.Equal(got, before) {
				t.Errorf("%+v: the settings are %v, want %v", c, got, before)
			}
		}
	}
}

func TestReplace_RemovesSettingsOfTopics(t *testing.T) {
	w := newWorld(t, 3)
	topic := w.plainTopic("t")
	w.wantChange(kafka.ErrNone, topic, "segment.ms=5000")
	w.mustDo(replacementOf(topic))
	if got := w.image.Config(topic); len(got) != 0 {
		t.Errorf("the topic has the settings %v, want none", got)
	}
}
