package archivestore

import (
	"slices"
	"strings"
	"sync"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Stores opens and caches the object stores named in one broker's configuration file. The caller sets the exported
// fields. Stores is safe for concurrent use.
type Stores struct {
	DataDir  string
	Self     kafka.BrokerID
	Config   *config.Broker
	Env      env.Env
	Metadata MetadataSource

	mu      sync.Mutex
	readers map[string]*Reader
}

// Reader returns the reader for the named store; the empty name means archive.url. A failure to open the store is
// not cached, so the next call reads the required files again.
func (s *Stores) Reader(name string) (*Reader, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.readers[name]; r != nil {
		return r, nil
	}
	settings, has := s.Config.Archive.Store(name)
	if !has {
		return nil, s.unknown(name)
	}
	store, err := open(settings, s.Env, s.DataDir)
	if err != nil {
		return nil, err
	}
	if s.readers == nil {
		s.readers = map[string]*Reader{}
	}
	s.readers[name] = &Reader{Store: newDiagnosingStore(store, s.Env.Clock), Clock: s.Env.Clock}
	if name == "" {
		s.readers[name].Metadata = s.Metadata
	}
	return s.readers[name], nil
}

func (s *Stores) unknown(name string) error {
	key := config.StoreURLKey(name[:min(len(name), 63)])
	others := slices.DeleteFunc(s.Config.Archive.Stores(), func(name string) bool { return name == "" })
	if len(others) > 0 {
		return objects.Errorf(objects.NoSettings, "broker %d has no %s, but these stores for --from: %s", s.Self, key,
			strings.Join(others, ", "))
	}
	return objects.Errorf(objects.NoSettings, "broker %d has no %s", s.Self, key)
}

// Archive returns a handle to the archive `id` in the named store. It sends no request to the store.
func (s *Stores) Archive(store, id string) (Archive, error) {
	r, err := s.Reader(store)
	if err != nil {
		return Archive{}, err
	}
	return Archive{r.Store, id}, nil
}
