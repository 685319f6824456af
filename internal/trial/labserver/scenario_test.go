package labserver

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

// Each scenario must end as expected even if the user waits a minute before every step, which is longer than any
// broker timeout.
func TestScenarios_EndAsTheyShould_HoweverLongOneReads(t *testing.T) {
	type end struct {
		acknowledged int
		lost         []int
		says         string
	}
	ends := map[string]end{
		"accident":                {5, []int{4}, "Broker 1 still had record 4"},
		"defaults":                {5, nil, "has record 4 on its disk, and does not acknowledge it"},
		"too-few-replicas":        {5, nil, "has failed 3 times with record 5"},
		"writer-gives-up":         {3, nil, `client "writer" has probably given up 1 record of topic orders`},
		"slow-disk":               {5, nil, "goes on copying, and its disk is at record 4"},
		"large-packets":           {5, nil, "have found links 1-2 and 1-3 broken"},
		"power-cut":               {5, nil, "brokers 1, 2 and 3 had waited until their disks had it"},
		"power-cut-without-fsync": {5, []int{1, 2, 3, 4}, "elects no leader until an operator decides"},
		"reader-away":             {7, []int{4, 5, 6}, "Retention has deleted them all"},
		"retention-waits":         {7, nil, "the disks are free again"},
	}
	for _, sc := range Scenarios {
		t.Run(sc.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newLabSession(t.Context(), clock.Real{}, "test", sc.Setup)
				defer s.cluster.Close()
				told := ""
				v, err := sc.play(s, func(step) error { return s.wait(time.Minute) }, func(_ step, text string) { told += text + "\n" })
				if err != nil {
					t.Fatalf("%v\n%s%+v", err, told, s.now)
				}
				want := ends[sc.Name]
				if v.Result != expected || v.Acknowledged != want.acknowledged || !slices.Equal(v.Lost, want.lost) ||
					v.Present != want.acknowledged-len(want.lost) || v.Duplicates != 0 || !strings.Contains(told, want.says) {
					t.Errorf("got %+v, want %+v\n%s", v, want, told)
				}
			})
		})
	}
}

func TestRecordsText(t *testing.T) {
	for want, numbers := range map[string][]int{
		"no record":                nil,
		"record 4":                 {4},
		"records 1, 2, 3 and 5":    {1, 2, 3, 5},
		"records 3 to 8":           {3, 4, 5, 6, 7, 8},
		"records 1, 3 to 8 and 10": {1, 3, 4, 5, 6, 7, 8, 10},
	} {
		if got := recordsText(numbers); got != want {
			t.Errorf("%v: %q, want %q", numbers, got, want)
		}
	}
}
