package config

import (
	"maps"
	"strings"
)

// StoreURLKey is the setting with the address of a store: archive.url for the empty name.
func StoreURLKey(name string) string {
	if name == "" {
		return ArchiveURLKey
	}
	return StorePrefix + name + ".url"
}

// LoadStore reads one store from the sources of a broker, for a command that has no cluster. It passes over all other settings:
// the files that those name may have been lost with the brokers. Not found: no source has its address.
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
