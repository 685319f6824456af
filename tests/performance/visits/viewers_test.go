//go:build rig && linux

package visits_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	viewers, groups, partitions = 20, 1000, 200
	addedMax                    = 128e6
)

func TestViewersOfGroupsStayWithinTheBudget(t *testing.T) {
	for name, atOnce := range map[string]int{"in turn": 1, "at once": viewers} {
		t.Run(name, func(t *testing.T) {
			place := rig.NewPlace(t, t.TempDir())
			place.Set = append(place.Set, "admin.console=all")
			broker := rig.RunBroker(t, rig.Holdfast{}, place)
			fill(t, place.Addr)
			before, err := broker.ResidentBytes()
			must(t, err)
			began := time.Now()
			var all sync.WaitGroup
			for first := range atOnce {
				all.Go(func() {
					for n := first; n < viewers; n += atOnce {
						for _, path := range []string{"/groups", "/groups?page=7", "/group?name=reader-1"} {
							viewPage(t, n, "http://"+place.Admin+path)
						}
					}
				})
			}
			all.Wait()
			peak := peakBytes(t, broker.PID())
			t.Logf("from %d MB to at most %d MB, in %s", before/1e6, peak/1e6, time.Since(began).Round(time.Second))
			if peak-before > addedMax {
				t.Errorf("%d viewers add %d MB", viewers, (peak-before)/1e6)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill creates a topic and groups, so that every group lags by one record in every partition.
func fill(t *testing.T, address string) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, err)
	defer cl.Close()
	adm, offsets := kadm.NewClient(cl), kadm.Offsets{}
	_, err = adm.CreateTopic(t.Context(), partitions, 1, nil, "clicks")
	must(t, err)
	var records []*kgo.Record
	for p := range int32(partitions) {
		offsets.AddOffset("clicks", p, 0, -1)
		records = append(records, &kgo.Record{Topic: "clicks", Partition: p})
	}
	must(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	for n := range groups {
		must(t, adm.CommitAllOffsets(t.Context(), fmt.Sprint("reader-", n), offsets))
	}
}

// viewPage requests a console page until it shows all lags. Each viewer has its own source address, so viewers
// share no cache.
func viewPage(t *testing.T, viewer int, url string) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+viewer))}}
	client := http.Client{Transport: &http.Transport{DialContext: dialer.DialContext}, Timeout: time.Minute}
	defer client.CloseIdleConnections()
	for until := time.Now().Add(5 * time.Minute); time.Now().Before(until); <-time.After(time.Second) {
		answer, err := client.Get(url)
		if err != nil {
			t.Error(err)
			return
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		page := string(body)
		if err == nil && answer.StatusCode == http.StatusOK && strings.Contains(page, "clicks") &&
			!strings.Contains(page, "Lag in records unknown") {
			return
		}
		t.Logf("viewer %d asks again after %s", viewer, answer.Status)
	}
	t.Errorf("viewer %d never saw %s", viewer, url)
}

func peakBytes(t *testing.T, pid int) (kib int64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &kib)
	must(t, err)
	return kib << 10
}
