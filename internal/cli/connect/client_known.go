package connect

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// A command may know one address only, of a broker that is frozen or dead, while the others
// of its cluster work. Who they are, earlier answers have said, `holdfast dev`, or a profile.

// knownCluster is what was learnt of a cluster.
type knownCluster struct {
	ID      string   `json:"id"`      // empty: a profile says so, and no id
	Brokers []string `json:"brokers"` // addresses, those that were asked among them
}

const (
	knownMax = 20 // clusters, those heard of last first
	// knownBrokersMax bounds the addresses of one of them.
	knownBrokersMax = 100
	// reachMax is how long another broker has to say what cluster it is of.
	reachMax = 2 * time.Second
	// learnMax is how long the end of a command waits for who the brokers are.
	learnMax = 100 * time.Millisecond
)

// knownFile is where commands keep what they have learnt; empty: there is no place.
func (a *App) knownFile() string {
	if dir := a.Streams.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "holdfast", "clusters.json")
	}
	if home := a.Streams.Getenv("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".cache", "holdfast", "clusters.json")
	}
	return ""
}

// knownClusters reads the file. It only helps: one that is wrong counts as none.
func (a *App) knownClusters() (list []knownCluster) {
	const most = 1 << 20
	name := a.knownFile()
	if name == "" {
		return nil
	}
	data, err := a.Streams.ReadInput(name, most)
	if err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	return list
}

// Remember keeps who the brokers of a cluster are, and by which addresses it was reached.
func (a *App) Remember(id string, brokers, asked []string) {
	name, list := a.knownFile(), a.knownClusters()
	now := knownCluster{ID: id}
	add := func(addresses []string) {
		for _, b := range addresses {
			if len(now.Brokers) < knownBrokersMax && !slices.Contains(now.Brokers, b) {
				now.Brokers = append(now.Brokers, b)
			}
		}
	}
	add(brokers)
	add(asked)
	for _, k := range list {
		if k.ID == id { // a broker that is down is not named now
			add(k.Brokers)
		}
	}
	slices.Sort(now.Brokers)
	if name == "" || id == "" || len(list) > 0 && list[0].ID == id && slices.Equal(list[0].Brokers, now.Brokers) {
		return
	}
	list = slices.DeleteFunc(list, func(k knownCluster) bool { // an address is of one cluster
		return k.ID == id || slices.ContainsFunc(k.Brokers, func(b string) bool { return slices.Contains(now.Brokers, b) })
	})
	list = slices.Insert(list, 0, now)
	if data, err := json.Marshal(list[:min(len(list), knownMax)]); err == nil {
		_ = ReplacePrivate(name, data) // it only helps
	}
}

// learn asks the cluster who its brokers are, and remembers it. It comes after everything
// else that a command asks: from then on the client prefers the addresses that it was told.
func (a *App) learn(ctx context.Context, asked []string) {
	ctx, cancel := context.WithTimeout(ctx, learnMax)
	defer cancel()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{}
	m, err := q.RequestWith(ctx, a.Client)
	if err != nil || m.ClusterID == nil {
		return
	}
	var brokers []string
	for _, b := range m.Brokers {
		brokers = append(brokers, ops.Address(b.Host, b.Port))
	}
	a.Remember(*m.ClusterID, brokers, asked)
}

// othersOf are brokers of the cluster that these are of, as far as anybody has said.
func (a *App) othersOf(brokers []string) (others knownCluster) {
	has := func(list []string) bool {
		return slices.ContainsFunc(list, func(b string) bool { return slices.Contains(brokers, b) })
	}
	known := a.knownClusters()
	if i := slices.IndexFunc(known, func(k knownCluster) bool { return has(k.Brokers) }); i >= 0 {
		others = known[i]
	} else if all, err := a.LoadProfiles(); err == nil {
		for _, p := range all.Profiles {
			if has(p.Brokers) {
				others.Brokers = append(others.Brokers, p.Brokers...)
			}
		}
	}
	others.Brokers = slices.DeleteFunc(others.Brokers, func(b string) bool { return slices.Contains(brokers, b) })
	return others
}

// past returns whom to ask: the brokers that were named, or, where that is one and it is
// silent, another one of the same cluster.
func (a *App) past(c ops.ClientConfig) (ask, silent []string) {
	brokers := c.Brokers
	if len(brokers) > 1 { // the client finds its way past some of them
		return brokers, nil
	}
	others := a.othersOf(brokers)
	answers := func(b string) bool { // a refusal is one, too: another listener may ask for less
		says := ops.Probe(b, c.Secured)
		return says == ops.SpokenKafka || says == ops.SpokenRefusal
	}
	if len(others.Brokers) == 0 || firstOf(brokers, answers) != "" {
		return brokers, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), reachMax)
	defer cancel()
	found := firstOf(others.Brokers, func(b string) bool {
		m, err := ops.MetadataOf(ctx, c.Secured, b, []kmsg.MetadataRequestTopic{})
		return err == nil && (others.ID == "" || m.ClusterID != nil && *m.ClusterID == others.ID)
	})
	// A listener that expects TLS is silent without it, and the reverse. Another one would let the command in as somebody else.
	if found == "" || ops.Probe(brokers[0], c.Secured.Opposite()) != ops.SpokenNothing {
		return brokers, nil
	}
	a.Talk("no answer from %s; asking %s, another broker of the same cluster", display.Clean(strings.Join(brokers, ",")), display.Clean(found))
	return []string{found}, brokers
}

// firstOf asks all at once and returns the first that is right; empty: none is.
func firstOf(list []string, right func(string) bool) string {
	answers := make(chan string, len(list))
	for _, b := range list {
		go func() {
			if !right(b) {
				b = ""
			}
			answers <- b
		}()
	}
	for range list {
		if b := <-answers; b != "" {
			return b
		}
	}
	return ""
}
