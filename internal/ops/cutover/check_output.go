package cutover

import (
	"encoding/json"

	"holdfast/internal/cluster/finding"
)

// Findings is the list in the JSON of `mirror check`. Scripts read its entries by the keys level and about. A
// finding's subject is one of: source, topics, settings, disks, groups, users, acls, quotas, readers, defaults or schemas.
type Findings []finding.Finding

// LevelText returns how `mirror check` prints a severity: "ok", "warning" or "problem".
func LevelText(s finding.Severity) string {
	if s == finding.Passing {
		return "ok"
	}
	return s.String()
}

// MarshalJSON implements json.Marshaler.
func (all Findings) MarshalJSON() ([]byte, error) {
	type entry struct {
		Level    string           `json:"level"`
		About    string           `json:"about"`
		Text     string           `json:"text"`
		Names    []string         `json:"names,omitzero"`
		Fix      string           `json:"cure,omitzero"`
		Code     *finding.Kind    `json:"code"`
		Severity finding.Severity `json:"severity"`
	}
	list := []entry{}
	for _, f := range all {
		list = append(list, entry{LevelText(f.Severity), f.Subject, f.Text, f.Names, f.Fix, f.Kind, f.Severity})
	}
	return json.Marshal(list)
}
