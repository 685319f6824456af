//go:build rig

package cuts_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/cuts"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	brokers = 3
	// settle is how long after a cut every broker has to know the leader, and nobody may
	// be fenced any more; then it is looked on for a while.
	settle  = 3 * time.Second
	calm    = 1500 * time.Millisecond
	longest = 3 * time.Second
)

// cut is one interruption.
type cut struct {
	lasts   time.Duration
	refused []int    // brokers to which connections are reset and refused
	held    [][2]int // else: from, to; nothing arrives
}

func (c cut) String() string {
	if len(c.refused) > 0 {
		return fmt.Sprintf("%v without connections to %v", c.lasts, c.refused)
	}
	return fmt.Sprintf("%v of silence, %v", c.lasts, c.held)
}

// some draws a cut: of one broker, of a pair or of all, short ones as often as long ones.
func some(r *rand.Rand) (c cut) {
	low, high := 5*time.Millisecond, longest
	for low < high/2 && r.IntN(8) > 0 {
		low *= 2
	}
	c.lasts = min(high, low+time.Duration(r.Int64N(int64(low)))).Round(time.Millisecond)
	order := r.Perm(brokers)
	a, b, x := order[0]+1, order[1]+1, order[2]+1
	oneWay := r.IntN(3) == 0
	if r.IntN(2) == 0 {
		if c.refused = []int{a}; !oneWay {
			c.refused = []int{a, b, x}
		}
		return c
	}
	switch r.IntN(3) {
	case 0:
		c.held = [][2]int{{a, b}}
	case 1:
		c.held = [][2]int{{a, b}, {a, x}}
	case 2:
		c.held = [][2]int{{b, a}, {x, a}}
	}
	if !oneWay {
		for _, pair := range c.held {
			c.held = append(c.held, [2]int{pair[1], pair[0]})
		}
	}
	return c
}

// happen begins the cut and ends it.
func (c cut) happen(p *cuts.Proxy) error {
	for _, id := range c.refused {
		p.Refuse(id)
	}
	for _, pair := range c.held {
		p.Hold(pair[0], pair[1], true)
	}
	time.Sleep(c.lasts)
	for _, pair := range c.held {
		p.Hold(pair[0], pair[1], false)
	}
	for _, id := range c.refused {
		if err := p.Accept(id); err != nil {
			return err
		}
	}
	return nil
}

// stand is the cluster behind the proxy.
type stand struct {
	*cluster.Cluster
	proxy *cuts.Proxy
	http  http.Client
}

// build starts brokers that advertise the proxy and know each other by it.
func build(t *testing.T) *stand {
	t.Helper()
	s := &stand{Cluster: cluster.New(t, cluster.Options{Brokers: brokers, Dir: rig.TempDir(t)}), http: http.Client{Timeout: time.Second}}
	s.proxy = cuts.Before(t, s.Cluster)
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	return s
}

// unsettled says what is wrong in a cluster whose network is whole; empty: nothing.
func (s *stand) unsettled(fenced bool) string {
	leader := kafka.NoBroker
	for _, n := range s.Nodes {
		status, err := s.status(n)
		switch {
		case err != nil:
			return fmt.Sprintf("broker %d does not answer: %v", n.ID, err)
		case status.Quorum.Leader == kafka.NoBroker:
			return fmt.Sprintf("broker %d knows no leader of the quorum", n.ID)
		case leader != kafka.NoBroker && leader != status.Quorum.Leader:
			return fmt.Sprintf("broker %d takes %d for the leader, another one %d", n.ID, status.Quorum.Leader, leader)
		case fenced && status.Fenced:
			return fmt.Sprintf("broker %d is fenced", n.ID)
		}
		leader = status.Quorum.Leader
	}
	return ""
}

func (s *stand) status(n *cluster.Node) (out report.BrokerStatus, err error) {
	got, err := s.http.Get("http://" + n.Place.Admin + "/v1/status")
	if err != nil {
		return out, err
	}
	defer got.Body.Close()
	return out, json.NewDecoder(got.Body).Decode(&out)
}

// fencings is how often a broker was fenced since the beginning.
func (s *stand) fencings() (n int) {
	for _, x := range s.Nodes {
		n += len(x.Said("broker fenced"))
	}
	return n
}

// TestCuts cuts three brokers off from each other, again and again.
func TestCuts(t *testing.T) {
	began, seed, rounds := time.Now(), rig.Seed(t), rig.Rounds(t, 20, 200)
	r := rand.New(rand.NewPCG(seed, 1))
	s := build(t)
	topic := rig.Topic{Name: "cut", Partitions: 3, Replicas: brokers}
	if err := s.CreateTopics(topic); err != nil {
		t.Fatal(err)
	}
	ledger := rig.NewLedger()
	load := rig.StartLoad(t, s.Addr(), ledger, seed, []rig.WriterSpec{
		{Name: "many", Topics: []rig.Topic{topic}, SizeMin: 100, Window: 16, Pace: 5 * time.Millisecond, Timeout: time.Second, Compress: kgo.NoCompression()},
		{Name: "single", Topics: []rig.Topic{topic}, SizeMin: 100, Window: 1, Pace: 5 * time.Millisecond, Timeout: time.Second, Compress: kgo.NoCompression()},
	})
	defer load.Stop()
	load.AllowOldEnds()
	var slowest time.Duration
	late, fenced := 0, 0
	for n := range rounds {
		c := some(r)
		if err := c.happen(s.proxy); err != nil {
			t.Fatal(err)
		}
		whole := time.Now()
		knew, why := whole, ""
		for time.Since(whole) < settle {
			if now := s.unsettled(false); now != "" {
				knew, why = time.Now(), now
			}
			time.Sleep(50 * time.Millisecond)
		}
		took := knew.Sub(whole)
		slowest = max(slowest, took)
		if took > settle-200*time.Millisecond {
			late++
			t.Errorf("cut %d, %s: after %v %s", n+1, c, settle, why)
		}
		before := s.fencings()
		for time.Since(whole) < settle+calm {
			if why = s.unsettled(true); why != "" {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		if again := s.fencings() - before; why != "" || again > 0 {
			fenced++
			t.Errorf("cut %d, %s: %v later: %s; %d fencings since %v", n+1, c, time.Since(whole).Round(time.Millisecond), why, again, settle)
		}
		if t.Failed() {
			t.Fatalf("%s", s.Tails(4000))
		}
	}
	if err := load.Pause(60 * time.Second); err != nil {
		t.Error(err)
	}
	if err := rig.Audit(s.Addr(), ledger, []rig.Topic{topic}, 60*time.Second); err != nil {
		t.Error(err)
	}
	if c := load.Complaints(); len(c) > 0 {
		t.Errorf("%d writes failed, such as: %s", len(c), c[0])
	}
	out := rig.Outcome{Report: ledger.Report(), Rounds: rounds, Seconds: time.Since(began).Seconds()}
	if !out.Report.OK() {
		t.Errorf("%s", out.Report)
	}
	result := out.Result("three brokers behind a proxy; connections refused or silent for 5 ms to 3 s, both ways or one way", seed)
	result.Figures = fmt.Sprintf("every broker knew the leader again after %v at most; %d late, %d fenced after %v", slowest.Round(time.Millisecond), late, fenced, settle)
	rig.Record(t, result)
}
