package rig

import (
	"context"
	"crypto/sha256"
	_ "embed" // for the list of artifacts
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// kafkaArtifacts is a project of Maven that names the jars.
//
//go:embed testdata/kafka.xml
var kafkaArtifacts []byte

// KafkaClasspath names the jars of Apache Kafka and its tools. The first call on a
// machine fetches them with Maven into the user's cache directory; the others, of
// every process, take them from there.
//
// HOLDFAST_PEER_KAFKA names a script that fetches them instead: "install" puts them
// into $KAFKA_HOME/libs.
var KafkaClasspath = sync.OnceValues(func() (string, error) {
	home, err := kafkaHome(os.Getenv("HOLDFAST_PEER_KAFKA"), kafkaArtifacts)
	if err != nil {
		return "", fmt.Errorf("fetch Apache Kafka: %w", err)
	}
	return filepath.Join(home, "libs", "*"), nil
})

// kafkaHome returns the directory of the jars that the script installs, or, without
// one, Maven. It is named after what says which jars they are, and there only when it
// is complete.
func kafkaHome(script string, artifacts []byte) (string, error) {
	if _, err := exec.LookPath("java"); err != nil {
		return "", err
	}
	recipe := artifacts
	if script != "" {
		var err error
		if recipe, err = os.ReadFile(script); err != nil {
			return "", err
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "holdfast-rig")
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	home := filepath.Join(cache, fmt.Sprintf("kafka-%.6x", sha256.Sum256(recipe)))
	lock, err := os.OpenFile(home+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil { // one process fetches, the others wait
		return "", err
	}
	if _, err := os.Stat(home); err == nil {
		return home, nil
	}
	part, err := os.MkdirTemp(cache, "part-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(part)
	if err := fetchKafka(script, part, artifacts); err != nil {
		return "", err
	}
	return home, os.Rename(part, home)
}

// fetchKafka puts the jars into the directory libs of home.
func fetchKafka(script, home string, artifacts []byte) error {
	project := filepath.Join(home, "pom.xml")
	if err := os.WriteFile(project, artifacts, 0o644); err != nil {
		return err
	}
	cmd := exec.Command("mvn", "-q", "-B", "-f", project, "dependency:copy-dependencies", "-DoutputDirectory="+filepath.Join(home, "libs"))
	if script != "" {
		cmd = exec.Command("bash", script, "install")
		cmd.Env = append(os.Environ(), "KAFKA_HOME="+home)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, out[:min(len(out), 2000)])
	}
	return nil
}

// Kafka ends the test where Apache Kafka cannot be had, and returns its classpath. A
// test that measures time calls it first: it may have to fetch.
func Kafka(tb testing.TB) string {
	tb.Helper()
	jars, err := KafkaClasspath()
	if err != nil {
		Missing(tb, "kafka", err.Error())
	}
	return jars
}

// KafkaOf is Kafka for another release, whose jars a project of Maven names.
func KafkaOf(tb testing.TB, artifacts []byte) string {
	tb.Helper()
	home, err := kafkaHome("", artifacts)
	if err != nil {
		Missing(tb, "kafka", err.Error())
	}
	return filepath.Join(home, "libs", "*")
}

// KafkaTool is one of Apache Kafka's own tools, named by its main class.
func KafkaTool(ctx context.Context, tb testing.TB, class string, args ...string) *exec.Cmd {
	tb.Helper()
	return exec.CommandContext(ctx, "java", append([]string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", Kafka(tb), class}, args...)...)
}
