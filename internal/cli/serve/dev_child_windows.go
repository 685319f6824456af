package serve

import (
	"os"
	"os/exec"
)

// tieToDev and stopWithDev do nothing, because `holdfast dev` does not run on Windows.
func tieToDev(*exec.Cmd, *os.File) {}

func stopWithDev() {}
