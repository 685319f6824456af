package cli_test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// A dump of the metadata log hides passwords and the SCRAM data that would help to guess them.
func TestLogDump_ShowsNoPasswords(t *testing.T) {
	const secret = "0123456789abcdefghijklmnopqrstuv"
	password := secret
	var data []byte
	for i, records := range [][]meta.Record{
		{&meta.RemoveTopic{}},
		{&meta.RemoveTopic{}, &meta.Credential{User: "ann", Mechanism: meta.SCRAMSHA256, Iterations: 4096, Salt: []byte(secret),
			StoredKey: []byte(secret), ServerKey: []byte(secret)}},
		{&meta.Config{Resource: meta.ClusterResource(), Key: "ssl.key.password", Value: &password}},
	} {
		b := record.NewBuilder(record.Options{BaseOffset: kafka.Offset(i)})
		b.Append(1000, nil, meta.AppendRecords([]byte{1, 0}, records)) // the entry format of the metadata quorum
		var err error
		if data, err = b.Build(data); err != nil {
			t.Fatal(err)
		}
	}
	name := filepath.Join(t.TempDir(), "00000000000000000000.log")
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"text", "json", "jsonl", "yaml"} {
		got := hf(t, "", "log", "dump", "-r", name, "-O", format).want(t, 0, "(hidden: passwords could be guessed with it)")
		encoded := base64.StdEncoding.EncodeToString([]byte(secret))
		for shift := range 3 { // try all three base64 alignments
			middle := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("x", shift) + secret))[4:40]
			if strings.Contains(got.out, middle) || strings.Contains(got.out, secret) || strings.Contains(got.out, encoded) {
				t.Errorf("%s: %s", format, got.out)
			}
		}
		if strings.Count(got.out, "(hidden") != 2 {
			t.Errorf("%s hides something else: %s", format, got.out)
		}
	}
}
