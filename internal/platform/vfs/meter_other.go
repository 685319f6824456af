//go:build !linux

package vfs

func deviceCounters(string) string { return "" }
