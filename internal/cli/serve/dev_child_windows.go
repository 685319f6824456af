package serve

import "syscall"

// childOfDev and resident are for dev, which does not run here.
func childOfDev() *syscall.SysProcAttr { return nil }

func resident(int) int64 { return 0 }
