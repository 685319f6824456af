// Package archiver makes backups and restores.
package archiver
