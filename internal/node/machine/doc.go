// Package machine adapts a broker to the real machine: its disks, timers, memory and container. The broker command
// starts its broker through this package. Labs and tests call node.Start directly with a simulated environment.
//
// # File map
//
//	start.go         starting the broker of this process
//	advertised.go    the warning about an advertised port on which nothing listens
//	dns.go           name resolution, with which the broker explains failed connections
//	ephemeral.go     whether the data directory survives a reboot
//	volume_*.go      whether a directory is on a container's volume
//	image.go         whether the process runs in Holdfast's container image
//	memory.go        the memory limit of the container
//	credential_*.go  who else can read the file of a secret
//	owner_*.go       the owner of a file
//	pagecache_*.go   the warning about a page cache that the broker cannot query
//	slack_*.go       the precision of timers
//	faults_*.go      planted faults of the network and the clock
package machine
