//go:build rig

package install_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// backup is what the cluster stored at one stage of an upgrade: a topic of Avro records, three schemas, and a restore
// point that contains them.
type backup struct {
	topic   string
	point   string
	records string            // the topic's records as `consume --decode` prints them
	schemas map[string]string // the output of `schema get` for each subject
}

// deletedSubject is the subject that only the restore point has, because the test deletes it from the registry.
func (b backup) deletedSubject() string { return b.topic + "-deleted" }

// checkBackups makes a backup, and then checks the new backup and all earlier ones. Each version therefore reads what
// the other version has written. It returns all backups.
func (s *system) checkBackups(t *testing.T, earlier []backup) []backup {
	stage := len(earlier)
	all := append(earlier, s.makeBackup(t, fmt.Sprint("events", stage)))
	for _, b := range all {
		s.checkBackup(t, b, fmt.Sprint(b.topic, "-restored", stage))
	}
	return all
}

func (s *system) makeBackup(t *testing.T, topic string) backup {
	b := backup{topic: topic, schemas: map[string]string{}}
	register := func(subject, kind, text string) (output string) {
		must(t, os.WriteFile(s.path("/schema"), fmt.Appendf(nil, text, topic), 0o600))
		output = s.run(t, "holdfast schema register "+subject+" /schema --type "+kind+" 2>&1")
		b.schemas[subject] = s.run(t, "holdfast schema get "+subject)
		if !strings.Contains(b.schemas[subject], topic) {
			t.Fatalf("the subject %s has another schema: %s", subject, b.schemas[subject])
		}
		return output
	}
	register(topic+"-proto", "protobuf", `syntax = "proto3"; package %s; message Order { string item = 1; }`)
	register(b.deletedSubject(), "json", `{"title": %q, "type": "object"}`)
	avro := register(topic+"-value", "avro", `{"type": "record", "name": %q, "fields": [{"name": "n", "type": "long"}]}`)
	id, err := strconv.ParseUint(submatch(t, `id (\d+)`, avro), 10, 32)
	must(t, err)

	// Version 0.3.0 has no `produce --encode`, so the test writes Confluent's wire format itself.
	var records []*kgo.Record
	var decoded []string
	for n := range int64(100) {
		header := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
		records = append(records, &kgo.Record{Topic: topic, Value: binary.AppendVarint(header, n)})
		decoded = append(decoded, fmt.Sprintf(`%d={"n":%d}`, n, n))
	}
	b.records = strings.Join(decoded, " ")
	s.run(t, "holdfast topic create "+topic+" -p 1")
	client := rig.NewClient(t, s.address)
	defer client.Close()
	must(t, client.ProduceSync(t.Context(), records...).FirstErr())

	b.point = submatch(t, `Point (\S+) is complete`, s.run(t, "holdfast archive point 2>&1"))
	s.run(t, "holdfast schema delete "+b.deletedSubject()+" --permanent --yes")
	return b
}

// checkBackup decodes the backup's records from the cluster, from the store and from a restored copy of the topic, and
// compares the schemas.
func (s *system) checkBackup(t *testing.T, b backup, restored string) {
	const decode = " --decode -f '%o=%v '"
	point := " --point " + b.point
	s.want(t, b.records, "holdfast consume "+b.topic+" -o :end"+decode)
	s.run(t, "holdfast archive verify"+point)
	s.want(t, b.records, "holdfast archive cat "+b.topic+" --config "+settings+point+decode)

	s.run(t, "holdfast archive restore --yes --topic "+b.topic+" --as "+restored+point)
	s.want(t, b.records, "holdfast consume "+restored+" -o :end"+decode)
	for subject, text := range b.schemas {
		s.want(t, text, "holdfast schema get "+subject)
	}
	s.run(t, "holdfast schema delete "+b.deletedSubject()+" --permanent --yes")
}

// submatch returns what the pattern's first group matches in the text.
func submatch(t *testing.T, pattern, text string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("%q does not match %q", text, pattern)
	}
	return found[1]
}
