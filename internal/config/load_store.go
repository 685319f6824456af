package config

import (
	"maps"
	"strings"
)

// StoreURLKey returns the key of the setting that holds the URL of the named backup store. For the empty name, the
// key is archive.url.
func StoreURLKey(name string) string {
	if name == "" {
		return ArchiveURLKey
	}
	return StorePrefix + name + ".url"
}

// LoadStore loads one backup store from a broker's configuration sources, for commands that run without a cluster.
// It ignores all other settings, because the files that those settings name may have been lost with the brokers.
// `found` is false if no source sets the store's URL.
func LoadStore(s Sources, name string) (_ Store, found bool, _ error) {
	static, _, origins := merge(s)
	prefix := strings.TrimSuffix(StoreURLKey(name), "url")
	maps.DeleteFunc(static, func(key, _ string) bool {
		isOfOther := name == "" && strings.HasPrefix(key, StorePrefix)
		return isOfOther || !strings.HasPrefix(key, prefix) && !strings.HasPrefix(key, providersKey)
	})
	if strings.TrimSpace(static[StoreURLKey(name)]) == "" {
		return Store{}, false, nil
	}
	if _, refused := resolveProviders(static, s); len(refused) > 0 {
		return Store{}, true, joinRefusals(refused, origins)
	}
	store, refusal := parseStore(static, prefix)
	if refusal != nil {
		return Store{}, true, joinRefusals([]*ValueError{refusal}, origins)
	}
	return store, true, nil
}
