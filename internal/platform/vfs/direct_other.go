//go:build !linux

package vfs

import "os"

// DirectMemory returns n bytes for large writes to Direct files. On this system only Mem has such files.
func DirectMemory[T any](_ *T, n int) []byte { return AlignedBlock(n) }

func writePieces(*os.File, [][]byte, int64) error { return ErrDirectUnsupported }
