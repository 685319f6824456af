package config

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
	{Name: replicaFetchersKey, Type: Int, Default: "1", Importance: Low, Dynamic: true,
		Doc: "How many fetch sessions a follower opens to each leader, up to 16. Unless it is set to 1 or more, the broker opens " +
			"one for every two CPUs, up to 8."},
	{Name: replicaFetchBytesKey, Type: Int, Default: "1048576", Importance: Low,
		Doc: "How much of one partition a follower fetches at once, from 64 KiB to 32 MiB; a larger batch still comes whole. Unless " +
			"it is set to 1 or more, a busy partition gets up to 9 MiB."},
}

func replicaFetchOf(l layers, v map[string]Value) ReplicaFetch {
	explicit := func(name string, least, most int64) int {
		if _, _, set := l.lookup(name); !set || v[name].Int < 1 {
			return 0
		}
		return int(min(max(v[name].Int, least), most))
	}
	return ReplicaFetch{Sessions: explicit(replicaFetchersKey, 1, 16), PartitionBytes: explicit(replicaFetchBytesKey, 64<<10, 32<<20)}
}
