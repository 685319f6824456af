// Package settings is holdfast config: it checks a broker's file and lists the settings, without a cluster.
//
// # File map
//
//	commands.go             the commands that this package adds
//	config.go               config check, config keys
//	config_certificates.go  config check: the files that listeners encrypt with
package settings
