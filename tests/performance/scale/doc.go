// Package scale tests that a broker's resource usage grows with its workload, and not with the size of its data or
// cluster.
package scale
