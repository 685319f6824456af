//go:build !linux

package vfs

func readSmall(string) (content []byte, ok bool) { return nil, false }
