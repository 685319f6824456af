// Package profiles implements `holdfast profile`, the commands that save a cluster's addresses and client
// properties under a name. Package cli adds them to the root command.
package profiles
