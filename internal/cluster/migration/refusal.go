package migration

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
)

// previousRelease is the last release that serves at every level below meta.MinServingLevel.
const previousRelease = "release 0.7.0"

// PauseAdvice is for the operator of a cluster whose migration sets deletion.paused.
const PauseAdvice = "Retention, compaction and the expiry of offsets are paused until you run `holdfast cluster config set --delete " +
	"deletion.paused`, so do that before the disks fill. To keep all records of a compacted topic, first run `holdfast topic alter NAME " +
	"--set cleanup.policy=delete --set retention.ms=-1 --set retention.bytes=-1`"

// listedMax bounds each list in a refusal.
const listedMax = 100

// RefusedError is the error of a broker that does not start because its metadata is below meta.MinServingLevel.
type RefusedError struct{ text string }

// Error implements error.
func (e *RefusedError) Error() string { return e.text }

// Refuse returns the error for a broker with the configuration `file`, whose metadata is the image.
func Refuse(image *meta.Image, file *config.Broker) *RefusedError {
	var b strings.Builder
	fmt.Fprintf(&b, "this broker's metadata has feature level %d, and this version needs level %d. No partition was opened. The "+
		"previous version still starts on this directory, once no broker of this version runs.\n", image.FeatureLevel(), meta.MinServingLevel)
	if obstacle := Obstacle(image); obstacle != "" {
		fmt.Fprintf(&b, "The level cannot be raised yet: %s.\nThen", obstacle)
	} else if len(image.Brokers()) > 1 {
		b.WriteString("If the cluster has that level already, start this broker again when it can reach the others. Otherwise")
	} else {
		b.WriteString("To raise the level,")
	}
	fmt.Fprintf(&b, " do one of these:\n"+
		"  - Run %s on all brokers, and finalise it with `holdfast cluster upgrade`. Then upgrade one broker at a time.\n"+
		"  - Stop all brokers, and start them all with this version and %s=true. No release before 0.7.0 starts afterwards.\n",
		previousRelease, config.MigrateKey)
	e := EffectsOn(image, file)
	list(&b, "These topics will keep only the newest record of each key", e.Compacted)
	if e.MayCompactMore {
		b.WriteString("Topics without a cleanup.policy are compacted if the brokers' files make that the default.\n")
	}
	list(&b, "These ACLs match nobody today, and will take effect", e.ACLs)
	list(&b, "These settings will take effect", e.Settings)
	if e.ExpiresOffsets {
		b.WriteString("A running group's offsets will expire in the topics that it has left.\n")
	}
	if e.StartsDeletion() {
		fmt.Fprintf(&b, "%s=true therefore also sets deletion.paused=true. %s.\n", config.MigrateKey, PauseAdvice)
	}
	b.WriteString("See docs/reference/upgrades.md")
	return &RefusedError{b.String()}
}

func list(b *strings.Builder, title string, items []string) {
	if len(items) == 0 {
		return
	}
	b.WriteString(title + ":\n")
	for _, item := range items[:min(len(items), listedMax)] {
		b.WriteString("  - " + shell.Visible(item) + "\n")
	}
	if more := len(items) - listedMax; more > 0 {
		fmt.Fprintf(b, "  - and %d more\n", more)
	}
}

// MissingBrokersAdvice is what to do about brokers that keep a migration waiting.
const MissingBrokersAdvice = "Start each with this version and " + config.MigrateKey + "=true. A broker whose disk is lost may start with " +
	"an empty directory. To remove one for good, start the cluster with " + previousRelease + " and run `holdfast cluster unregister`"
