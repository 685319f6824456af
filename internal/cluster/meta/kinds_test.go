package meta

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/goldentest"
)

// laterVersions returns, for each version above 1 of each kind, a record that needs that version.
func laterVersions() []Record {
	list := []Record{
		&Broker{ShuttingDown: true}, &Broker{Role: kafka.RoleController}, &Broker{Former: make([]FormerDirectory, 1)},
		&TopicRecord{OldProducers: 1}, &TopicRecord{Directory: "d"}, &Departure{Retains: true}, &Link{SourcePaused: true},
		&Mirror{Since: 1}, &Archive{Hazard: "h"}, &Manifest{DamageCount: 1}, &Manifest{Kept: 1}, &Point{Read: 1},
		&Restore{NoGroups: true}, &Restore{SkipsDamage: true}, &DamagedObject{Loss: 1}, &Incident{Empty: true},
		&Manifest{Cleaned: 1}, &Retired{Name: "n"},
		&TopicLifecycle{Lifecycle: Lifecycle{Deleted: &Deletion{Empty: true}}},
		&TopicLifecycle{Lifecycle: Lifecycle{Deleted: &Deletion{Use: DeletedUse{AskedAt: 1}}}},
	}
	for fields, partitions := range map[PartitionFields][]PartitionRecord{
		SetForced:   {{Forced: &ForcedRecovery{}}, {Forced: &ForcedRecovery{Whole: true}}, {Forced: &ForcedRecovery{ForkedBefore: 1}}},
		SetRegrow:   {{Regrow: 1}},
		SetMove:     {{Narrowed: true}},
		SetComplete: {{Complete: []kafka.BrokerID{1}}},
	} {
		for _, p := range partitions {
			list = append(list, &p, &PartitionChange{Fields: fields, PartitionRecord: p})
		}
	}
	return list
}

// everyVersion returns one record for each version of each kind, sorted by kind and version.
func everyVersion(t *testing.T) (list []Record) {
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		empty := bin.NewReader(nil)
		candidates := append(laterVersions(), kinds[kind].decode(1, &empty))
		for n := range kinds[kind].levels {
			at := slices.IndexFunc(candidates, func(r Record) bool { return r.Kind() == kind && int(r.version()) == n+1 })
			if at < 0 {
				t.Fatalf("no %s record has version %d: add one to laterVersions", kind, n+1)
			}
			list = append(list, candidates[at])
		}
	}
	return list
}

// withValue returns a copy of the record with `value` in the field on which its feature level depends, and that field's name.
// It returns nil if the record has no such field.
func withValue(r Record, value uint8) (_ Record, field string) {
	switch r := r.(type) {
	case *PartitionRecord:
		p := *r
		p.Move = ReassignCause(value)
		return &p, "move"
	case *PartitionChange:
		c := *r
		c.Move = ReassignCause(value)
		return &c, "move"
	case *Demotion:
		return &Demotion{Rank: Rank(value)}, "rank"
	case *Incident:
		return &Incident{Cause: Cause(value), Empty: r.Empty}, "cause"
	}
	return nil, ""
}

// TestGolden_Levels records the feature level of every version of every kind, and of every value that changes it. A
// change may add lines to the golden file, but the existing ones are part of the stored format.
func TestGolden_Levels(t *testing.T) {
	var lines []string
	for _, r := range everyVersion(t) {
		name := fmt.Sprintf("%d %s version %d", r.Kind(), r.Kind(), r.version())
		before := levelOf(r)
		lines = append(lines, fmt.Sprintf("%s: level %d", name, before))
		for value := range math.MaxUint8 + 1 {
			varied, field := withValue(r, uint8(value))
			if varied != nil && varied.version() == r.version() && levelOf(varied) != before {
				before = levelOf(varied)
				lines = append(lines, fmt.Sprintf("%s, from %s %d on: level %d", name, field, value, before))
			}
		}
	}
	goldentest.Lines(t, "testdata/levels.txt", lines, func(_, _ string) bool { return false })
}
