package controller_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// levelled returns a cluster created at feature level `begins`. `known` has each broker's highest supported level.
func levelled(t *testing.T, begins meta.FeatureLevel, known ...meta.FeatureLevel) *world {
	w := &world{t: t, image: meta.Empty(), config: defaults}
	w.apply(controller.Found(kafka.ClusterID{1}, begins))
	for i, level := range known {
		w.join(knows(i+1, level))
	}
	return w
}

func knows(id int, level meta.FeatureLevel) controller.RegisterBroker {
	r := registration(id, 1)
	r.Features = level
	return r
}

// Registering or removing a broker never raises the feature level. A broker can be rolled back
// to the last release until the upgrade is finalized, but not afterwards.
func TestFeatureLevel_WaitsForTheOperator(t *testing.T) {
	const old, newest = meta.MinServingLevel, meta.FeatureLevelMax
	w := levelled(t, old, old, newest, old)
	finalize := func(want ...string) {
		t.Helper()
		for _, check := range []bool{true, false} {
			_, err := w.do(controller.FinalizeLevel{Level: newest, ValidateOnly: check})
			if len(want) == 0 && err != nil || len(want) > 0 && !errors.Is(err, kafka.ErrInvalidUpdateVersion) {
				t.Errorf("finalise (only a check: %t): %v", check, err)
			}
			for _, text := range want {
				if !strings.Contains(err.Error(), text) {
					t.Errorf("the refusal does not say %q: %v", text, err)
				}
			}
			if after := w.image.FeatureLevel(); (after == newest) != (len(want) == 0 && !check) {
				t.Errorf("level %d after finalising (only a check: %t)", after, check)
			}
		}
	}
	restart := func(id int, level meta.FeatureLevel) error {
		r := knows(id, level)
		r.Starts = w.image.Broker(kafka.BrokerID(id)).Starts + 1
		r.Incarnation = kafka.UUID{byte(id), byte(r.Starts)}
		_, err := w.do(r)
		return err
	}
	finalize("broker 1 last ran an older version", "broker 3 last ran an older version", "cluster unregister")
	w.mustDo(controller.FenceBroker{Broker: 3, Epoch: w.epoch(3), Reason: "test"})
	w.mustDo(controller.UnregisterBroker{Broker: 3})
	for _, level := range []meta.FeatureLevel{newest, old} { // upgrade, then roll back
		if err := restart(1, level); err != nil || w.image.FeatureLevel() != old {
			t.Fatalf("restart with a program of level %d: %v, the cluster is at level %d", level, err, w.image.FeatureLevel())
		}
	}
	finalize("broker 1 last ran an older version")
	if err := restart(1, newest); err != nil || w.image.FeatureLevel() != old {
		t.Fatalf("every broker is upgraded: %v, the cluster is at level %d", err, w.image.FeatureLevel())
	}
	finalize()
	again, err := w.do(controller.FinalizeLevel{Level: newest})
	if err != nil {
		t.Errorf("finalise what is in force: %+v, %v", again, err)
	}
	if err := restart(1, old); !errors.Is(err, kafka.ErrUnsupportedVersion) || !strings.Contains(err.Error(),
		"start broker 1 with a newer version") {
		t.Errorf("an older version comes back after that: %v", err)
	}
	for _, level := range []meta.FeatureLevel{0, old, newest + 1} {
		if _, err := w.do(controller.FinalizeLevel{Level: level}); !errors.Is(err, kafka.ErrInvalidUpdateVersion) {
			t.Errorf("finalise level %d: %v", level, err)
		}
	}
}

// A founding broker that has not joined yet blocks finalization, because it may run an older version.
func TestFeatureLevel_FoundersCount(t *testing.T) {
	w := &world{t: t, image: meta.Empty(), config: defaults}
	w.apply(slices.Concat(controller.Found(kafka.ClusterID{1}, meta.MinServingLevel), []meta.Record{controller.Expect(2, directory(2))}))
	w.join(registration(1, 1))
	if _, err := w.do(controller.FinalizeLevel{Level: meta.FeatureLevelMax}); err == nil || !strings.Contains(err.Error(),
		"broker 2 has not joined") {
		t.Errorf("finalise while a founder is missing: %v", err)
	}
	w.join(registration(2, 1))
	w.mustDo(controller.FinalizeLevel{Level: meta.FeatureLevelMax})
}
