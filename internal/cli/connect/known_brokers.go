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

// A command may be given a single address, of a broker that is frozen or dead while the rest of its cluster works.
// This file finds the other brokers, from a cache filled by earlier commands and `holdfast dev`, or from a profile.

// knownCluster is the cached list of one cluster's broker addresses.
type knownCluster struct {
	ID      string   `json:"id"`      // ID is the cluster id. It is empty if the addresses come from a profile.
	Brokers []string `json:"brokers"` // Brokers holds the advertised addresses and the bootstrap addresses that were used.
}

const (
	knownClustersMax = 20 // knownClustersMax limits the cached clusters. The most recently used come first.
	// knownBrokersMax limits the cached addresses of one cluster.
	knownBrokersMax = 100
	// fallbackTimeout is how long a fallback broker has to report its cluster id.
	fallbackTimeout = 2 * time.Second
	// learnTimeout is how long a command waits, before it exits, for the broker list that it caches.
	learnTimeout = 100 * time.Millisecond
)

// knownFile returns the path of the cache of broker addresses, or "" if the user has no cache directory.
func (a *App) knownFile() string {
	if dir := a.Streams.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "holdfast", "clusters.json")
	}
	if home := a.Streams.Getenv("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".cache", "holdfast", "clusters.json")
	}
	return ""
}

// knownClusters reads the cache of broker addresses. The cache is optional, so a missing or invalid file counts as
// empty.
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

// Remember caches the advertised addresses of cluster `id`, together with the bootstrap addresses in `asked` by
// which it was reached.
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
		if k.ID == id { // Keep the addresses cached earlier, because Metadata omits brokers that are down.
			add(k.Brokers)
		}
	}
	slices.Sort(now.Brokers)
	if name == "" || id == "" || len(list) > 0 && list[0].ID == id && slices.Equal(list[0].Brokers, now.Brokers) {
		return
	}
	// An address belongs to only one cluster, so drop every entry that shares an address with the new one.
	list = slices.DeleteFunc(list, func(k knownCluster) bool {
		return k.ID == id || slices.ContainsFunc(k.Brokers, func(b string) bool { return slices.Contains(now.Brokers, b) })
	})
	list = slices.Insert(list, 0, now)
	if data, err := json.Marshal(list[:min(len(list), knownClustersMax)]); err == nil {
		_ = ReplacePrivate(name, data) // The cache is optional, so a failed write is ignored.
	}
}

// learnBrokers fetches the cluster's broker list and caches it. It must be the command's last request, because
// afterwards the client prefers the advertised addresses to the bootstrap addresses.
func (a *App) learnBrokers(ctx context.Context, asked []string) {
	ctx, cancel := context.WithTimeout(ctx, learnTimeout)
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

// otherBrokers returns the other brokers of the cluster that `brokers` belong to, according to the cache or else
// the profiles.
func (a *App) otherBrokers(brokers []string) (others knownCluster) {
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

// chooseBootstrap returns the brokers to connect to, normally the configured ones. If only one is configured and it
// does not respond, it returns another broker of the same cluster, and the unresponsive one in `silent`.
func (a *App) chooseBootstrap(c ops.ClientConfig) (ask, silent []string) {
	brokers := c.Brokers
	if len(brokers) > 1 { // With several bootstrap brokers, the client skips unresponsive ones by itself.
		return brokers, nil
	}
	others := a.otherBrokers(brokers)
	// A rejection also counts as a response, because falling back could reach a listener with weaker
	// authentication.
	answers := func(b string) bool {
		says := ops.Probe(b, c.Secured)
		return says == ops.SpokenKafka || says == ops.SpokenRefusal
	}
	if len(others.Brokers) == 0 || firstMatch(brokers, answers) != "" {
		return brokers, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), fallbackTimeout)
	defer cancel()
	found := firstMatch(others.Brokers, func(b string) bool {
		m, err := ops.MetadataOf(ctx, c.Secured, b, []kmsg.MetadataRequestTopic{})
		return err == nil && (others.ID == "" || m.ClusterID != nil && *m.ClusterID == others.ID)
	})
	// A listener also stays silent if the client's use of TLS does not match its own. Do not fall back in that
	// case, because another listener could admit the command as a different principal.
	if found == "" || ops.Probe(brokers[0], c.Secured.Opposite()) != ops.SpokenNothing {
		return brokers, nil
	}
	a.Talk("no answer from %s; asking %s, another broker of the same cluster", display.Clean(strings.Join(brokers, ",")),
		display.Clean(found))
	return []string{found}, brokers
}

// firstMatch calls `matches` on all items concurrently, and returns the item whose call is the quickest to return
// true. It returns "" if no item matches.
func firstMatch(list []string, matches func(string) bool) string {
	answers := make(chan string, len(list))
	for _, b := range list {
		go func() {
			if !matches(b) {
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
