package risk

import (
	"encoding/json"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// Findings is a list in the doctor's JSON. Scripts read its entries by the keys level, cause, what and advice.
type Findings []finding.Finding

// MarshalJSON implements json.Marshaler.
func (all Findings) MarshalJSON() ([]byte, error) {
	type entry struct {
		Level      finding.Severity       `json:"level"`
		Cause      *finding.Kind          `json:"cause"`
		What       string                 `json:"what"`
		Why        string                 `json:"why"`
		Advice     string                 `json:"advice,omitempty"`
		Commands   []string               `json:"commands,omitempty"`
		Partitions []kafka.PartitionIndex `json:"partitions,omitempty"`
		Code       *finding.Kind          `json:"code"`
		Severity   finding.Severity       `json:"severity"`
	}
	var list []entry
	for _, f := range all {
		level := levelOf(Findings{f}, nil)
		list = append(list, entry{level, f.Kind, f.Text, f.Why, f.Fix, f.Commands, f.Partitions, f.Kind, f.Severity})
	}
	return json.Marshal(list)
}

// AllFindings returns the risks, the advice and the missing information of the cluster and its topics in one list,
// the worst first. Topics with the same finding share an entry, which has the commands for all of them.
func (r *Report) AllFindings() []finding.Finding {
	unknown := func(texts []string) (list []finding.Finding) {
		for _, text := range texts {
			list = append(list, finding.NotChecked.New(text))
		}
		return list
	}
	ofTopic := func(t *TopicReport) []finding.Finding { return slices.Concat(t.Findings, t.Advice, unknown(t.Unknown)) }
	all := []finding.Finding{}
	for _, s := range r.gather(slices.Concat(r.Findings, r.Advice, unknown(r.Unknown)), ofTopic) {
		f := s.Finding
		f.Topics = s.Topics
		if len(s.Topics) > 1 && !s.OfCluster {
			f.Partitions, f.Commands = nil, slices.Concat(slices.CompactFunc(s.Fixes, slices.Equal)...)
		}
		if f.Fix == "" && len(f.Commands) == 0 {
			f.Fix = f.Kind.PlainRemedy()
		}
		all = append(all, f)
	}
	return all
}
