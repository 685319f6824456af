//go:build rig

package install_test

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
)

// With tieringSettings, the records of tieredTopic leave the disks within seconds, also while versions are mixed.
var (
	tieringSettings = []string{
		"archive.interval.ms=10000", "archive.settle.ms=1000", "log.retention.check.interval.ms=1000", "log.segment.delete.delay.ms=1000",
	}
	tieredTopic = rig.Topic{
		Name: "history", Partitions: 3, Replicas: 3,
		Configs: map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000"},
	}
)

// awaitEviction waits until the records that tieredTopic has now have left all disks, and returns their number.
func (c *debianCluster) awaitEviction(t *testing.T) (evicted int64) {
	client := rig.NewClient(t, c.brokers)
	defer client.Close()
	var ends kadm.ListedOffsets
	polling.Within(time.Minute).Every(time.Second).Until(t, "the leaders report their end offsets", func() bool {
		var err error
		ends, err = kadm.NewClient(client).ListEndOffsets(t.Context(), tieredTopic.Name)
		return err == nil && ends.Error() == nil
	})
	describe := func() any { return c.machines[0].run(t, "holdfast topic describe "+tieredTopic.Name) }
	ends.Each(func(end kadm.ListedOffset) {
		dir := fmt.Sprint(end.Topic, "-", end.Partition)
		if end.Offset == 0 {
			t.Fatalf("%s has no records to evict", dir)
		}
		for i, s := range c.machines {
			what := fmt.Sprintf("broker %d evicts %s below offset %d", i+1, dir, end.Offset)
			polling.Within(3*time.Minute).Every(time.Second).Showing(describe).
				Until(t, what, func() bool { return s.firstSegment(t, dir) >= end.Offset })
		}
		evicted += end.Offset
	})
	return evicted
}

// firstSegment returns the base offset of the oldest segment in a partition's directory, or -1 if there is none.
func (s *system) firstSegment(t *testing.T, dir string) int64 {
	segments, err := filepath.Glob(s.path(filepath.Join(data, dir, "*.log")))
	must(t, err)
	if len(segments) == 0 {
		return -1
	}
	offset, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(segments[0]), ".log"), 10, 64)
	must(t, err)
	return offset
}
