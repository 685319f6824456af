package benchload

import (
	"strings"
	"testing"
)

func TestMeaning(t *testing.T) {
	for _, c := range []struct {
		settings, acks string
		replicas       int
		stored, text   string
	}{
		{"durability=fsync min.insync.replicas=2", "all", 3, onDisk, "disk of every in-sync replica, at least 2 of 3"},
		{"durability=fsync acks.policy=upgrade", "1", 3, onDisk, "every in-sync replica"},
		{"durability=page-cache flush.messages=1", "all", 1, inMemory, "memory of the only replica"},
		{"flush.messages=9223372036854775807", "1", 3, inMemory, "memory of the leader alone, if this is Apache Kafka"},
		{"flush.messages=1", "all", 3, onDisk, "if this is Apache Kafka"},
		{"durability=other flush.messages=1", "all", 3, unknown, "does not tell"},
		{"", "all", 3, unknown, "does not tell"},
	} {
		settings := map[string]string{}
		for word := range strings.FieldsSeq(c.settings) {
			key, value, _ := strings.Cut(word, "=")
			settings[key] = value
		}
		if got := AckGuaranteeOf(settings, c.acks, c.replicas); got.Stored != c.stored || !strings.Contains(got.Text, c.text) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
