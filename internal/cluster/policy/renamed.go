package policy

import (
	"fmt"

	"holdfast/internal/config"
	"holdfast/internal/protocol/schema"
)

// RenameWarning returns a warning if a topic with these settings validates schema ids by its name, and is undeleted or restored
// under another one. Otherwise it returns "".
func RenameWarning(settings map[string]string, from, to string) string {
	for _, rule := range config.SchemaValidation(settings).Rules(to) {
		if from != to && rule.Strategy != schema.RecordName {
			return fmt.Sprintf("topic %s validates schema ids, and the subjects of %s do not count for it: register its schemas under %s",
				to, from, rule)
		}
	}
	return ""
}
