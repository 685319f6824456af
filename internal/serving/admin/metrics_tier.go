package admin

import "holdfast/internal/copying/archivecall"

func (e emitter) tier(w *archivecall.TierWork) {
	if w == nil {
		return
	}
	e.gauge("holdfast_tier_stuck_partitions", "Tiered partitions led here whose eviction has made no progress for too long.",
		float64(w.StuckCount))
	e.gauge("holdfast_tier_unreadable_partitions", "Partitions in which a read of evicted records has failed in the last 30 seconds.",
		float64(w.FailedReadCount))
	e.gauge("holdfast_tier_fill_ratio", "The largest share of the limit of 8 TiB or 500,000 chunks that a tiered partition led here has "+
		"used. Eviction stops at 1.", w.Fill)
	e.counter("holdfast_tier_downloaded_bytes_total", "Bytes that this broker has downloaded for readers of evicted records.",
		float64(w.DownloadedBytes))
	e.counter("holdfast_tier_downloads_total", "Downloads for readers of evicted records.", float64(w.Downloads))
	e.counter("holdfast_tier_download_failures_total", "Downloads for readers of evicted records that have failed.",
		float64(w.DownloadErrors))
	e.gauge("holdfast_tier_cache_bytes", "Memory that the cache of evicted records uses or has reserved.", float64(w.CacheBytes))
	e.gauge("holdfast_tier_waiting_reads", "Downloads that readers of evicted records are waiting for.", float64(w.WaitingReads))
}

// tierStreams returns the sizes of the tiered topics, each summed over the partitions in `led` that are tiered.
func tierStreams(led []labelled) []stream {
	var tiered []labelled
	for _, p := range led {
		if p.Tier != nil {
			tiered = append(tiered, p)
		}
	}
	if len(tiered) == 0 {
		return nil
	}
	sum := func(name, help string, bytes func(*Partition) int64) stream {
		value := func(p *Partition) float64 { return float64(bytes(p)) }
		return stream{gauge, name, help, func(e *exposition) { putSums(e, tiered, value) }}
	}
	return []stream{
		sum("holdfast_tier_local_bytes", "Bytes on this broker's disk of the tiered partitions led here.",
			func(p *Partition) int64 { return p.Bytes }),
		sum("holdfast_tier_stored_bytes", "Bytes in the store of the tiered partitions led here. Attached partitions count as 0.",
			func(p *Partition) int64 { return p.Tier.StoredBytes }),
		sum("holdfast_tier_waiting_bytes", "Bytes of the partitions led here that exceed the local retention and may not be evicted yet.",
			func(p *Partition) int64 { return p.Tier.WaitingBytes }),
	}
}
