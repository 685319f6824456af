// Package stores provides object stores for backup tests: a directory, or a real S3 server on the loopback
// interface. The package's own tests run package bucket against both S3 servers, and package azure against
// Azurite, Microsoft's emulator of Azure Blob Storage, which is installed from npm.
//
// The S3 servers are installed from conda-forge with micromamba, once per user. They are only run as programs, because
// Garage is licensed under the AGPL. Neither the servers nor their clients are given an address outside the
// machine, or the user's HOME.
//
//	store.go      the Store interface, the directory store, and the code that both S3 servers share
//	delay.go      a proxy that slows down the calls to an S3 server
//	install.go    installs a server
//	garage.go     Garage
//	seaweedfs.go  SeaweedFS
//	azurite.go    Azurite
package stores
