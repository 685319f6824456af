package healthcheck

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// FewerReplicas warns about partitions that have fewer replicas than they had before the cluster was recovered from
// a surviving data directory.
func FewerReplicas(image *meta.Image) (c finding.Finding) {
	short := 0
	for _, p := range image.Reshaping() {
		if p.Regrow > len(p.Replicas)-len(p.Adding) {
			short++
		}
	}
	if short > 0 {
		c = finding.FewReplicasAfterRecovery.Newf(
			"%s fewer replicas than before the cluster was recovered, and will get them back as new "+
				"brokers join; until then a write needs only one in-sync broker, whatever min.insync.replicas says",
			units.PluralAs(short, "partition has", "partitions have"))
	}
	return c
}

// BoundedMinISR warns about topics whose replication factor is below the default min.insync.replicas.
func BoundedMinISR(settings *config.Broker, image *meta.Image) (c finding.Finding) {
	byDefault, _ := settings.TopicInForce(nil) // Invalid settings are reported by the Policy check.
	if !byDefault.MinISRBounded {
		return c
	}
	count := image.TopicsBelow(byDefault.MinISR)
	var names []string
	for t := range image.EachTopic() {
		if len(names) == min(count, maxListed) {
			break
		}
		_, own := t.Configs[meta.MinISRKey]
		if factor := t.Partitions[0].TargetReplicas; !own && t.Deleted == nil && factor < byDefault.MinISR {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		c = finding.MinISRLowered.Newf(
			"the default is %d, but these topics have fewer replicas, so their number is used instead: %s. `%s` "+
				"adds a replica", byDefault.MinISR, listNamesOf(names, count),
			shell.Holdfast("topic alter", names[0]).With("-r", byDefault.MinISR))
	}
	return c
}

// BadNames reports the topics that are not served because their names collide with another log's directory. `taken`
// lists the partitions whose directory holds a different log.
func BadNames(image *meta.Image, taken []kafka.TopicIDPartition) (c finding.Finding) {
	var names []string
	if image.TopicByName(kafka.MetadataTopic) != nil {
		names = append(names, kafka.MetadataTopic)
	}
	for _, id := range taken {
		if t := image.TopicByID(id.TopicID); t != nil {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		slices.Sort(names)
		names = slices.Compact(names)
		c = finding.TopicNameCollision.Newf(
			"not served, because the directory with that name contains another log: %s. Delete each (`%s`) "+
				"and create it again under another name", ListNames(names), shell.Holdfast("topic delete", names[0]))
	}
	return c
}

// maxListed is the maximum number of names that a message lists.
const maxListed = 5

// ListNames joins the first maxListed names with commas, and appends the number of remaining names.
func ListNames(names []string) string { return listNamesOf(names, len(names)) }

// listNamesOf is like ListNames for a list of `count` names, of which `names` needs to hold only the first
// maxListed.
func listNamesOf(names []string, count int) string {
	if more := count - maxListed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), more)
	}
	return strings.Join(names, ", ")
}
