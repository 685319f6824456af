package config

import "time"

// Cleaner holds a broker's log compaction settings. A number that is out of range is not rejected, but clamped to
// the nearest usable value.
type Cleaner struct {
	Threads        int   // Threads is the number of cleaner threads. 0 pauses compaction.
	KeyMemory      int64 // KeyMemory is each thread's share of the dedupe buffer in bytes, multiplied by the load factor.
	ReadBytes      int
	BytesPerSecond float64
	Backoff        time.Duration
	ReplicaWait    time.Duration
}

func cleanerOf(v map[string]Value) Cleaner {
	threads := min(max(v["log.cleaner.threads"].Int, 0), 64)
	memory := min(max(v["log.cleaner.dedupe.buffer.size"].Int/max(threads, 1), 1<<10), 1<<40)
	c := Cleaner{KeyMemory: int64(float64(memory) * clampFloat(v["log.cleaner.io.buffer.load.factor"].Double, 0.1, 0.9)),
		ReadBytes:      int(min(max(v["log.cleaner.io.buffer.size"].Int, 4<<10), 16<<20)),
		BytesPerSecond: clampFloat(v["log.cleaner.io.max.bytes.per.second"].Double, 1<<10, 1<<50),
		Backoff:        max(millis(v["log.cleaner.backoff.ms"].Int), 10*time.Millisecond),
		ReplicaWait:    millis(v["log.cleaner.replica.wait.ms"].Int)}
	if v["log.cleaner.enable"].Bool {
		c.Threads = int(threads)
	}
	return c
}

// keyMemoryShare limits the default dedupe buffer to 1/keyMemoryShare of a container's memory.
const keyMemoryShare = 8

// CleanerIn returns the compaction settings in a container with `memory` bytes, where 0 means no limit. A small
// container lowers log.cleaner.dedupe.buffer.size, unless the operator has set it.
func (b *Broker) CleanerIn(memory int64) Cleaner {
	c := b.Cleaner
	if _, _, isSet := b.layers.lookup("log.cleaner.dedupe.buffer.size"); !isSet && memory > 0 {
		c.KeyMemory = min(c.KeyMemory, memory/keyMemoryShare/int64(max(c.Threads, 1)))
	}
	return c
}

// clampFloat limits x to the range [low, high]. It returns `high` if x is NaN.
func clampFloat(x, low, high float64) float64 {
	if x <= high {
		return max(x, low)
	}
	return high
}
