package doctor

import (
	"cmp"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/display"
)

// mirrorFindings maps the causes of mirror link problems to findings. Any other cause means that the mirror lags
// behind its source, and maps to mirrorBehind.
var (
	mirrorFindings = map[mirrorsource.Cause]*finding.Finding{
		mirrorsource.Diverged:   {Kind: finding.MirrorDiffers, Text: "the mirror has records that its source lacks, and gets no more"},
		mirrorsource.Recreated:  {Kind: finding.MirrorDiffers, Text: "the mirror has records that its source lacks, and gets no more"},
		mirrorstatus.Tombstones: {Kind: finding.MirrorDiffers, Text: "keys that the source has deleted may be back after a promotion"},
		mirrorstatus.LateWrites: {Kind: finding.LateWrites, Text: "records that the source took after the promotion are missing here"},
		mirrorstatus.Uncompared: {Kind: finding.LateWrites,
			Text: "records that the source took after the promotion may be missing here"},
		mirrorstatus.SkippedRecords: {Kind: finding.MirrorDiffers, Text: "the mirror lacks records that its source had"},
		mirrorstatus.UncheckedRecords: {Kind: finding.MirrorDiffers,
			Text: "the mirror may have the only copy of records, and deletes nothing"},
		mirrorstatus.Held: {Kind: finding.HeldRetention, Text: "a disk can fill up, and stop writes"},

		mirrorstatus.NotTiered:       {Kind: finding.MirrorNotTiered, Text: "the mirror of a tiered topic can fill the disks"},
		mirrorstatus.EvictionBlocked: {Kind: finding.TierEvictionStuck, Text: "tiered topics fill the disks"},
	}
	mirrorBehind = &finding.Finding{Kind: finding.MirrorBehind, Text: "records or offsets of groups are missing here if the source is lost"}
)

// addMirrors adds the problems of each mirror link to the affected topics as findings. A problem that names no
// topic applies to all topics that the link copies.
func addMirrors(c *risk.Cluster, links []mirrorstatus.Link, err error) {
	if err != nil {
		c.UnknownOfClients = append(c.UnknownOfClients, display.Clean(err.Error()))
	}
	topics := byName(c.Topics)
	for _, l := range links {
		var copied []string
		for _, t := range l.Topics {
			if here := topics[t.Name]; here != nil && t.State != mirrorstatus.Promoted {
				here.IsMirror, copied = true, append(copied, t.Name)
			}
		}
		for _, x := range l.Problems {
			if x.Severity == finding.Passing {
				continue
			}
			why := display.Clean("link " + l.Name + ": " + x.Text)
			if x.Kind == finding.MirrorUnanswered {
				c.UnknownOfClients = append(c.UnknownOfClients, why)
				continue
			}
			f := *cmp.Or(mirrorFindings[mirrorsource.Cause(x.Cause)], mirrorBehind)
			f.Severity, f.Why, f.Fix = finding.Warning, why, x.Fix
			if len(x.Topics) == 0 {
				x.Topics = copied
			}
			for _, name := range x.Topics {
				if t := topics[name]; t != nil {
					t.MirrorFindings = append(t.MirrorFindings, f)
				}
			}
		}
	}
}
