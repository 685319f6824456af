// Package settings implements `holdfast config`, which checks a broker's config file and lists the settings,
// without a cluster. Package cli adds it to the root command.
package settings
