package cutover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
)

// uncopied returns one sentence for each config of a source topic that is not copied unchanged. The source reports
// all effective configs, so most are defaults, and these are left out if they make no difference.
func uncopied(ofSource map[string]string) (texts []string) {
	followed, keys := config.MirrorSettings(ofSource, false), config.MirroredKeys(false)
	for _, name := range slices.Sorted(maps.Keys(ofSource)) {
		value := ofSource[name]
		key, known := config.TopicKey(name)
		text := ""
		switch here, isSet := followed[name]; {
		case isSet && here == value:
		case isSet:
			text = fmt.Sprintf("is not valid here, and becomes %q", here)
		case config.IsSchemaValidationKey(name):
			if value != "" && !config.IsSchemaValidationDefault(name, value) {
				text = "is not copied, because the validation of schema ids is off at the source, or has a strategy that Holdfast lacks"
			}
		case slices.Contains(keys, name):
			text = "is not valid here, and gets the default of this cluster"
		case name == mirrorcall.CopyingKey:
			text = "says that the source is itself still copying; until that has ended, a promotion needs --force"
		case !known && !slices.Contains([]string{"", "false", "none", "-1"}, value) && !isHarmless(name, value):
			text = "is no setting of Holdfast"
		case !known, value == key.Default, isHarmless(name, value):
		case name == config.RemoteStorageKey:
			text = "is not copied, so the mirror keeps the whole history on its disks, including what the source has in remote storage, " +
				"which the estimate of disk space omits; set it on the mirror with `holdfast topic alter`, together with local.retention.ms"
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

// isHarmless reports whether a source config need not be copied, because Holdfast is at least as safe without it.
func isHarmless(name, value string) bool {
	switch name {
	case "flush.messages", "flush.ms", "message.format.version", "remote.log.copy.disable", "remote.log.delete.on.disable":
		return true
	case config.GroupsKey, config.GroupsMaxKey: // these configs are copied at the promotion
		return true
	case "min.insync.replicas":
		return value == "1" || value == "2"
	}
	return false
}

// isOldFormat reports whether a message.format.version, such as 0.10.2-IV0, is older than 0.11.
func isOldFormat(version string) bool {
	return strings.HasPrefix(version, "0.") && !strings.HasPrefix(version, "0.11")
}
