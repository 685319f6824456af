//go:build rig

package guides_test

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/guides"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

func besideThreeBrokers(t *testing.T) guides.Shell {
	places, err := rig.Cluster(t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	var all []*rig.Process
	for _, p := range places {
		proc, err := rig.Start(p.Server(rig.Binary(t)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { proc.Kill() })
		all = append(all, proc)
	}
	for i, p := range places {
		if err := rig.WaitReady(rig.Holdfast{}, p, all[i], time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	return guides.Shell{Dir: t.TempDir(), Brokers: places[0].Addr}
}

func TestWriteAndRead(t *testing.T) { besideThreeBrokers(t).Type(t, "write-and-read.md") }

func TestEncode(t *testing.T) {
	besideThreeBrokers(t).Type(t, "schemas.md#write-records-with-a-schema")
}

//go:embed testdata/connect.xml
var connect []byte

// Kafka's jars come from Maven, which lacks the start scripts, so the test writes a one-line replacement for
// connect-distributed.sh.
func TestConnect(t *testing.T) {
	jars, s := rig.KafkaOf(t, connect), besideThreeBrokers(t)
	s.Here = []string{"127.0.0.1:8083", fmt.Sprint("127.0.0.1:", rig.FreePort(t))}
	const script = "#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp \"$(ls libs/* | grep -v connect-file | tr '\\n' :)libs/none\" " +
		"org.apache.kafka.connect.cli.ConnectDistributed \"$@\"\n"
	if err := errors.Join(os.Symlink(filepath.Dir(jars), filepath.Join(s.Dir, "libs")), os.Mkdir(filepath.Join(s.Dir, "bin"), 0o700),
		os.WriteFile(filepath.Join(s.Dir, "bin", "connect-distributed.sh"), []byte(script), 0o700)); err != nil {
		t.Fatal(err)
	}
	s.Type(t, "recipes.md#run-kafka-connect")
}

// promtool evaluates the shipped alert rules on series that should and should not fire them.
func TestAlerts(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		rig.Missing(t, "promtool", "install Debian's package prometheus")
	}
	promtool := exec.CommandContext(t.Context(), "promtool", "test", "rules", "alerts_test.yml", "recipes_test.yml")
	promtool.Dir = filepath.Join(rig.Root(), "deploy", "prometheus")
	if out, err := promtool.CombinedOutput(); err != nil {
		t.Fatalf("promtool: %v\n%s", err, out)
	}
}
