package serve

import "syscall"

// childOfDev and resident are stubs, because `holdfast dev` does not run on Windows.
func childOfDev() *syscall.SysProcAttr { return nil }

func resident(int) int64 { return 0 }
