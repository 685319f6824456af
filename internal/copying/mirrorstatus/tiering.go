package mirrorstatus

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

// These causes concern the mirrors of tiered topics.
const (
	NotTiered       mirrorsource.Cause = "not-tiered"
	EvictionBlocked mirrorsource.Cause = "eviction-blocked"
)

// untieredFindings reports the mirrors that lack the tiering of their source topics. Topics that need the same settings
// share one command.
func untieredFindings(s mirrorcall.Status) (found []occurrence) {
	if s.Controller == nil {
		return nil
	}
	names := map[string][]string{}
	for _, t := range s.Controller.Untiered {
		flags := strings.Join(t.Settings, " --set ")
		names[flags] = append(names[flags], t.Topic)
	}
	for _, t := range s.Controller.Untiered {
		flags := strings.Join(t.Settings, " --set ")
		found = append(found, occurrence{kind: finding.MirrorNotTiered, cause: NotTiered, topic: t.Topic, resource: t.Topic,
			predicate: "tiered at the source but not here, so the whole history stays on the disks",
			command:   fmt.Sprintf("holdfast topic alter %s --set %s", strings.Join(names[flags], " "), flags)})
	}
	return found
}

func evictionFindings(s mirrorcall.Status) (found []occurrence) {
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			if p.EvictionBlocker != "" {
				found = append(found, occurrence{kind: finding.MirrorEvictionBlocked, cause: EvictionBlocked, topic: t.Name,
					resource:  resourceOf(mirrorcall.Note{Topic: t.Name, Partition: p.Partition}),
					predicate: "copied without eviction, which can fill the disks", detail: p.EvictionBlocker})
			}
		}
	}
	return found
}
