// Package stores gives the rigs a place for backups: a directory, or a real S3 server on loopback. Its tests hold package
// bucket against both servers.
//
// The servers come from conda-forge, with micromamba, once for each user. They are only run: Garage is under the AGPL.
// Neither they nor their clients get an address outside the machine, or the user's HOME.
//
//	store.go      what the three have in common; the directory
//	install.go    fetching a server
//	garage.go     Garage
//	seaweedfs.go  SeaweedFS
package stores
