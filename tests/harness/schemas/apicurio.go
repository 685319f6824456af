package schemas

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// ApicurioVersion is the version of the Apicurio registry that the tests run.
const ApicurioVersion = "2.6.13.Final"

// Apicurio starts an in-memory Apicurio registry, and returns the URL of its Confluent-compatible API. That API
// does not support schema GUIDs.
func Apicurio(tb testing.TB) string {
	tb.Helper()
	return startApicurio(tb, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m")
}

// ApicurioAtFullSpeed is like Apicurio, but tuned for benchmarks: it uses both JIT compilers, a larger heap and
// less logging.
func ApicurioAtFullSpeed(tb testing.TB) string {
	tb.Helper()
	return startApicurio(tb, "-XX:+UseParallelGC", "-Xms1g", "-Xmx1g", "-Dquarkus.log.level=WARN")
}

func startApicurio(tb testing.TB, flags ...string) string {
	tb.Helper()
	const app = "apicurio-registry-app"
	java, err := exec.LookPath("java")
	if err != nil {
		rig.Missing(tb, "apicurio", err.Error())
	}
	dir, err := rig.Install("apicurio",
		[]string{"mvn", "-q", "-B", "dependency:copy", "-Dartifact=io.apicurio:" + app + ":" + ApicurioVersion + ":tar.gz:all",
			"-DoutputDirectory=."},
		[]string{"tar", "xzf", app + "-" + ApicurioVersion + "-all.tar.gz"})
	if err != nil {
		rig.Missing(tb, "apicurio", err.Error())
	}
	port, own := rig.FreePort(tb), rig.TempDir(tb)
	p, err := rig.Start(rig.Command{Path: java, Dir: own, Log: filepath.Join(own, "apicurio.log"), Args: append(flags,
		"-Dquarkus.http.host=127.0.0.1", fmt.Sprint("-Dquarkus.http.port=", port),
		"-jar", filepath.Join(dir, app+"-"+ApicurioVersion+"-runner.jar"))})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(p.Kill)
	url := fmt.Sprintf("http://127.0.0.1:%d/apis/ccompat/v7", port)
	for until := time.Now().Add(rig.Limit(3 * time.Minute)); !answers(url + "/subjects"); <-time.After(200 * time.Millisecond) {
		if !p.Alive() || time.Now().After(until) {
			tb.Fatalf("Apicurio does not start:\n%s", p.Tail(4000))
		}
	}
	return url
}

func answers(url string) bool {
	answer, err := (&http.Client{Timeout: 10 * time.Second}).Get(url)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}
