package config

import "strconv"

const (
	replicaFetchersKey   = "num.replica.fetchers"
	replicaFetchBytesKey = "replica.fetch.max.bytes"
)

// ReplicaFetch holds the limits that the operator has set for this broker's fetches from leaders. A field is 0 if the
// broker chooses the limit itself.
type ReplicaFetch struct {
	Sessions       int // Sessions is the number of fetch sessions for each leader.
	PartitionBytes int // PartitionBytes is the most that one fetch asks of one partition.
}

// Both settings accept every number, because earlier releases did. Tools are told Kafka's defaults.
var replicaFetchTable = []Key{
	{Name: replicaFetchersKey, Type: Int, Default: "1", Most: 16, Importance: Low, Dynamic: true, Travel: compared,
		Doc: "How many fetch sessions a follower opens to each leader, up to 16. If unset or 0, the broker opens one for " +
			"every two CPUs, up to 8, and the default is only what tools are told."},
	{Name: replicaFetchBytesKey, Type: Int, Default: "1048576", Most: 32 << 20, Importance: Low, Travel: local,
		Doc: "How much of one partition a follower fetches at once, from 64 KiB to 32 MiB; a larger batch still comes whole. If " +
			"unset or 0, a busy partition gets up to 9 MiB, and the default is only what tools are told."},
}

func replicaFetchOf(l layers, v map[string]Value) ReplicaFetch {
	explicit := func(name string, least int64) int {
		if _, _, set := l.lookup(name); !set || v[name].Int < 1 {
			return 0
		}
		return int(max(v[name].Int, least))
	}
	return ReplicaFetch{Sessions: explicit(replicaFetchersKey, 1), PartitionBytes: explicit(replicaFetchBytesKey, 64<<10)}
}

// warnReplicaFetch adds a warning to the finding `f` if its setting can make replication slower than it is without the
// setting. Files that come from Kafka often have such values.
func warnReplicaFetch(f *Finding) {
	switch n, _ := strconv.Atoi(f.Value); {
	case f.Key == replicaFetchBytesKey && n > 0 && n < 9<<20:
		f.Text = "warning: without this setting, a busy partition gets up to 9 MiB in each fetch; remove it unless you want less"
	case f.Key == replicaFetchersKey && n == 1:
		f.Text = "warning: without this setting, a broker with four or more CPUs uses several fetchers; remove it unless you want one"
	}
}
