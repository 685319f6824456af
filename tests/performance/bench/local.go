package main

import (
	"slices"
	"strings"
)

// localRows returns further loads of three brokers that share a local disk.
func localRows() []row {
	rate, cost := figure{rateLabel, "MB/s", "", nil}, figure{cpuLabel, "brokerCPUs/GB", "", nil}
	compressed := func(codec string) row {
		return row{name: codec + "large", title: "writes in batches of 1 MB with " + codec + ", 6 partitions",
			about:   "MB and GB count the uncompressed lines of text.",
			brokers: []int{3}, partitions: 6, systems: withFsync, args: strings.Fields("prod -size 1024 -linger 5ms -codec " + codec),
			figures: []figure{rate, {cpuLabel, "brokerCPUs/GB", "", floors{3: {most("kafka", 0.9)}}}}}
	}
	written := figure{"bytes written to the disk per byte produced", "diskBytes/byte", "", nil}
	return []row{compressed("lz4"), compressed("zstd"),
		{name: "local16k100", title: "8 producers write batches of 16 KB, 100 partitions", brokers: []int{3}, lasting: true,
			about:      "about 3 bytes per byte produced mean that Kafka, too, wrote all three replicas to the disk during the round.",
			partitions: 100, systems: withFsync, args: append(slices.Clone(likeJava), "-clients", "8"),
			figures: []figure{rate, cost, written}},
		{name: "prod900k", title: "writes of records of 900 KB, 6 partitions", brokers: []int{3}, lasting: true, partitions: 6,
			systems: withFsync, args: strings.Fields("prod -size 900000"), figures: []figure{rate, cost}},
		{name: "acks1", title: "1 producer writes records of 100 B with `acks=1`, and waits for each acknowledgement", brokers: []int{3},
			partitions: 6, systems: append(slices.Clone(withFsync), "allow"), args: append(slices.Clone(oneInTurn), "-acks1"),
			figures: []figure{
				{"p50", "p50", "µs", nil}, {"p99", "p99", "µs", nil},
				{"requests/s", "req/s", "", nil}, {"CPU µs per request", "brokerCPUus/req", "", nil},
			}},
		catchUpRow(), compactionCostRow(),
	}
}
