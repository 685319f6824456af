package topics

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// offsetsSince looks up the first offset at or after a time in each partition, and omits the partitions that get no
// answer. In a tiered topic, that look-up waits for the store, and a broker answers the requests of a connection in order.
// The look-up therefore gets connections of its own, so that a failing store delays no other answer.
func offsetsSince(ctx context.Context, conn *ops.Conn, list []DescribedTopic, ms int64) kadm.ListedOffsets {
	cl := conn.Client
	if slices.ContainsFunc(list, DescribedTopic.mayBeTiered) {
		c, err := conn.CurrentConfig()
		if err != nil {
			return nil
		}
		if cl, _, err = c.NewClient(conn.Clock); err != nil {
			return nil
		}
		defer cl.Close()
	}
	found, _ := kadm.NewClient(cl).ListOffsetsAfterMilli(ctx, ms, namesOf(list)...)
	return found
}

// mayBeTiered reports whether the topic sets remote.storage.enable. Evicted records remain after a change to false.
func (t DescribedTopic) mayBeTiered() bool {
	return slices.ContainsFunc(t.Configs, func(c describedConfig) bool { return c.Key == config.RemoteStorageKey && c.Source != "default" })
}

// printTier shows which offsets of a tiered topic are on the leaders' disks, which are in the store, and what eviction
// waits for. It prints nothing for other topics.
func (a *App) printTier(t DescribedTopic) error {
	var grid [][]any
	for _, p := range t.Partitions {
		x := p.Tier
		if x == nil {
			continue
		}
		stored, eviction := units.Size(x.StoredBytes), display.Dash(display.Clean(x.WaitsFor))
		if x.IsAttached {
			stored = "?"
		}
		if x.WaitingBytes > 0 {
			eviction = units.Size(x.WaitingBytes) + ": " + eviction
		}
		grid = append(grid, []any{p.Partition, spanText(int64(x.LocalStart), p.End), listedSizeText(p.Bytes),
			spanText(int64(x.StoredStart), int64(x.StoredEnd)), stored, eviction})
	}
	if len(grid) == 0 {
		return nil
	}
	fmt.Fprintln(a.Streams.Out)
	return a.Grid([]any{"PARTITION", "LOCAL OFFSETS", "LOCAL SIZE", "STORED OFFSETS", "STORED SIZE", "EVICTION WAITS"}, grid)
}

// spanText formats the offsets [from, to) by the first and the last offset. A negative `to` is not known.
func spanText(from, to int64) string {
	switch {
	case to < 0:
		return "?"
	case to <= from:
		return "none"
	}
	return fmt.Sprintf("%d-%d", from, to-1)
}

// addStoredSize sets IsTiered, and also StoredBytes if the size of every partition in the store is known.
func (t *DescribedTopic) addStoredSize() {
	sum, isWhole := int64(0), true
	for _, p := range t.Partitions {
		if p.Tier != nil {
			t.IsTiered, sum = true, sum+p.Tier.StoredBytes
		}
		isWhole = isWhole && p.Tier != nil && !p.Tier.IsAttached
	}
	if t.IsTiered && isWhole {
		t.StoredBytes = &sum
	}
}

// sizeText formats the size of a topic on the disks, which must be known, and the size of a tiered topic in the store.
func (t traffic) sizeText() string {
	if !t.IsTiered {
		return units.Size(*t.Bytes)
	}
	return fmt.Sprintf("%s on the disks, %s in the store", units.Size(*t.Bytes), listedSizeText(t.StoredBytes))
}

// addListedTiers notes what the store has of each listed topic that is tiered.
func addListedTiers(tiered map[string]archivecall.TieredTopic, list []listedTopic) {
	for i := range list {
		x, isTiered := tiered[list[i].ID]
		if list[i].IsTiered = isTiered; isTiered && x.Attached == 0 {
			list[i].StoredBytes = &x.StoredBytes
		}
	}
}

func (t listedTopic) storedText() string {
	if !t.IsTiered {
		return "-"
	}
	return listedSizeText(t.StoredBytes)
}

// keptSizeText formats the size of a deleted topic on the disks, and also in the store if the topic is tiered.
func keptSizeText(local int64, id string, tiered map[string]archivecall.TieredTopic) string {
	if x, isTiered := tiered[id]; isTiered {
		return fmt.Sprintf("%s on the disks, %s in the store", units.Size(local), ops.StoredText(x))
	}
	return units.Size(local)
}
