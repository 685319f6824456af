//go:build !linux

package vfs

func isResident(int, int64, int64) bool { return false }
