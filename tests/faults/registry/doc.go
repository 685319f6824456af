// Package registry tests the schema registry on three real brokers under faults: kills, power cuts, a forced
// recovery that loses some schemas, a restore into a new cluster, and a failover. No schema id may ever refer to
// two different schemas, and every restored record must be decodable.
package registry
