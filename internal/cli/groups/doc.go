// Package groups is holdfast group: list, describe, seek, delete, offset-delete, config.
package groups
