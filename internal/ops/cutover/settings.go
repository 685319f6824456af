package cutover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
)

// uncopied says what becomes of the settings of a topic that do not come along, a sentence for each. The source tells all
// that are in effect, so most are its defaults, and those are left out where they change nothing.
func uncopied(ofSource map[string]string) (texts []string) {
	followed, keys := config.Followed(ofSource, false), config.FollowedKeys(false)
	for _, name := range slices.Sorted(maps.Keys(ofSource)) {
		value := ofSource[name]
		key, known := config.TopicKey(name)
		text := ""
		switch here, isSet := followed[name]; {
		case isSet && here == value:
		case isSet:
			text = fmt.Sprintf("is not valid here, and becomes %q", here)
		case slices.Contains(keys, name):
			text = "is not valid here, and gets the default of this cluster"
		case name == mirrorcall.CopyingKey:
			text = "says that the source is itself still copying; until that has ended, a promotion needs --force"
		case !known && !slices.Contains([]string{"", "false", "none", "-1"}, value) && !isHarmless(name, value):
			text = "is no setting of Holdfast"
		case !known, value == key.Default, isHarmless(name, value):
		case key.Ignored != "":
			text = "has no effect here: " + key.Ignored
		default:
			text = "is not copied; `holdfast topic alter` sets it"
		}
		if text != "" {
			texts = append(texts, fmt.Sprintf("%s=%s %s", name, value, text))
		}
	}
	return texts
}

// isHarmless knows the settings for which Holdfast keeps at least as much without being told.
func isHarmless(name, value string) bool {
	switch name {
	case "flush.messages", "flush.ms", "message.format.version", "remote.log.copy.disable", "remote.log.delete.on.disable":
		return true
	case config.GroupsKey, config.GroupsMaxKey: // they come along at the promotion
		return true
	case "max.decompressed.message.bytes": // the defaults of Kafka 4.4
		return value == "2147483639"
	case "remote.copy.lag.ms":
		return value == "0"
	case "min.insync.replicas":
		return value == "1" || value == "2"
	}
	return false
}

// isOldFormat reads a message.format.version, such as 0.10.2-IV0.
func isOldFormat(version string) bool {
	return strings.HasPrefix(version, "0.") && !strings.HasPrefix(version, "0.11")
}
