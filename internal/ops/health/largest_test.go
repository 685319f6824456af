package health

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/healthcheck"
)

func TestDiskWarning(t *testing.T) {
	topics, seen := kadm.DescribedLogDirTopics{}, kadm.TopicDetails{}
	for name, size := range map[string]int64{"hidden": 50, "a": 1, "b": 4, "c": 3, "d": 2} {
		topics[name] = map[int32]kadm.DescribedLogDirPartition{0: {Topic: name, Size: size}, 1: {Topic: name, Size: size}}
		seen[name] = kadm.TopicDetail{Topic: name}
	}
	delete(seen, "hidden")
	for _, c := range []struct {
		free int64
		err  error
		want string
	}{
		{free: 100, want: "the disk of broker 2 is 95 % full. Its largest topics that you may see: b (8 B), c (6 B), d (4 B)"},
		{free: 200, want: ""},
		{free: 200, err: errors.New("timeout"), want: "the disk of broker 2 is 90 % full. Its largest topics are not known: timeout"},
	} {
		b := healthcheck.Broker{ID: 2}
		b.Disk = &brokerfacts.Disk{Free: c.free, Total: 2000}
		if got := diskWarning(b, kadm.DescribedLogDirs{"/data": {Topics: topics}}, seen, c.err).Text; got != c.want {
			t.Errorf("with %d bytes free: %q, want %q", c.free, got, c.want)
		}
	}
}
