package config_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestCheck_WarnsWhereARestartStopsWrites(t *testing.T) {
	for file, want := range map[string]string{
		"default.replication.factor=2":                       "writes to new topics stop",
		"default.replication.factor=3":                       "",
		"default.replication.factor=2 min.insync.replicas=1": "",
		"min.insync.replicas=3":                              "writes to new topics stop",
		"offsets.topic.replication.factor=2":                 "groups stop",
		// the transaction log gets as many replicas as __consumer_offsets
		"transaction.state.log.replication.factor=2":                                    "",
		"transaction.state.log.replication.factor=2 offsets.topic.replication.factor=2": "transactions stop",
		"transaction.state.log.min.isr=2":                                               "",
		"transaction.state.log.min.isr=3":                                               "transactions stop",
	} {
		var settings []config.Setting
		for line := range strings.FieldsSeq(file) {
			key, value, _ := strings.Cut(line, "=")
			settings = append(settings, config.Setting{Key: key, Value: value})
		}
		f := config.Check(settings)[0]
		if f.Verdict != config.VerdictAccepted || !strings.Contains(f.Text, want) || want == "" && f.Text != "" {
			t.Errorf("%s: %+v", file, f)
		}
	}
}
