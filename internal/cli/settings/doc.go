// Package settings is holdfast config: it checks a broker's file and lists the settings, without a cluster.
package settings
