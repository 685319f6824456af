package health

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

// A broker's own findings name no subject or topic, because everybody who may describe the cluster reads them. The
// names are requested with the permissions of the user who asks.

const (
	// namedMax is how many subjects or topics a warning names.
	namedMax = 3
	// nearlyFullPercent is the usage from which a disk is nearly full.
	nearlyFullPercent = 90
	askingMax         = 2 * ops.DoorAnswerMax
)

// nameLargestSubjects adds the largest subjects to the warning about a nearly full schema registry, if there is one.
func nameLargestSubjects(ctx context.Context, a *ops.Conn, findings []finding.Finding) {
	at := slices.IndexFunc(findings, func(f finding.Finding) bool { return f.Kind == finding.SchemaMemory })
	if at < 0 {
		return
	}
	ctx, cancel := clock.Within(ctx, a.Clock, askingMax)
	defer cancel()
	var largest []schema.SubjectSize
	err := schemainfo.Registry{Registry: a.CallSchemas}.Get(ctx, fmt.Sprint(schema.SizesRoute, "?limit=", namedMax), &largest)
	var named []string
	for _, x := range largest {
		named = append(named, withSize(x.Subject, x.Bytes))
		findings[at].Names = append(findings[at].Names, x.Subject)
	}
	findings[at].Text += ". " + largestText("subjects", named, err)
}

// nearlyFullDisks returns a warning with the largest topics for each broker whose disk is nearly full. `seen` has the
// topics that the user may describe, or is nil for a large cluster.
func nearlyFullDisks(ctx context.Context, a *ops.Conn, adm *kadm.Client, all []healthcheck.Broker,
	seen kadm.TopicDetails) []finding.Finding {
	brokers := slices.DeleteFunc(slices.Clone(all), func(b healthcheck.Broker) bool {
		return b.OnlyController || b.Disk == nil || !b.Disk.Full && usedPercent(b) < nearlyFullPercent
	})
	if len(brokers) == 0 {
		return nil
	}
	ctx, cancel := clock.Within(ctx, a.Clock, askingMax)
	defer cancel()
	var unseen error
	if seen == nil { // Asking for certain topics would put a denial into the audit log for each hidden one.
		seen, unseen = adm.ListTopicsWithInternal(ctx)
	}
	warnings := make([]finding.Finding, len(brokers))
	fanout.Each(len(brokers), len(brokers), func(i int) {
		dirs, err := adm.DescribeBrokerLogDirs(ctx, int32(brokers[i].ID), nil)
		warnings[i] = diskWarning(brokers[i], dirs, seen, cmp.Or(err, unseen))
	})
	return finding.Found(warnings...)
}

// diskWarning returns no finding for a disk that is filled by other files and has more room than its topics take, as
// a developer's machine often has. `unknown` is the reason why the topics could not be listed.
func diskWarning(b healthcheck.Broker, dirs kadm.DescribedLogDirs, seen kadm.TopicDetails, unknown error) finding.Finding {
	if unknown == nil && !b.Disk.Full && dirs.Size() < b.Disk.Free {
		return finding.Finding{}
	}
	sizes := map[string]int64{}
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
		if seen.Has(p.Topic) {
			sizes[p.Topic] += p.Size
		}
	})
	topics := slices.SortedFunc(maps.Keys(sizes), func(x, y string) int {
		return cmp.Or(cmp.Compare(sizes[y], sizes[x]), cmp.Compare(x, y))
	})
	topics = topics[:min(len(topics), namedMax)]
	var named []string
	for _, topic := range topics {
		named = append(named, withSize(topic, sizes[topic]))
	}
	f := finding.DiskNearlyFull.Newf("the disk of broker %d is %d %% full. %s", b.ID, usedPercent(b), largestText("topics", named, unknown))
	f.Topics = topics
	return f
}

func usedPercent(b healthcheck.Broker) int64 {
	return 100 * (b.Disk.Total - b.Disk.Free) / max(1, b.Disk.Total)
}

func withSize(name string, bytes int64) string {
	return fmt.Sprintf("%s (%s)", display.Clean(name), units.Size(bytes))
}

func largestText(what string, named []string, unknown error) string {
	switch {
	case unknown != nil:
		return fmt.Sprintf("Its largest %s are not known: %s", what, display.Clean(unknown.Error()))
	case len(named) == 0:
		return fmt.Sprintf("It has no %s that you may see", what)
	}
	return fmt.Sprintf("Its largest %s that you may see: %s", what, strings.Join(named, ", "))
}
