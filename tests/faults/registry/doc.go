// Package registry registers schemas through three real brokers during kills, power cuts, a forced recovery that loses some, a
// restore into a new cluster, and a fail-over. No id may get two meanings, and every restored record has to decode.
package registry
