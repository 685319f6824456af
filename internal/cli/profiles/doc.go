// Package profiles is holdfast profile: the commands that save the way to a cluster.
package profiles
