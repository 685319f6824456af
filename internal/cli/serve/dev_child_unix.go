//go:build unix

package serve

import (
	"io"
	"os"
	"os/exec"
	"syscall"
)

// devPipeDescriptor is the file descriptor at which a broker inherits the first of exec.Cmd.ExtraFiles.
const devPipeDescriptor = 3

// tieToDev gives the broker that cmd will start the read end of a pipe whose write end only dev holds. The broker gets
// its own process group, so that Ctrl-C reaches it only through dev.
func tieToDev(cmd *exec.Cmd, pipe *os.File) {
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{pipe}, &syscall.SysProcAttr{Setpgid: true}
}

// stopWithDev waits until the pipe of tieToDev is closed, and then stops this broker cleanly. The kernel closes the pipe
// however dev ends, also by a closed terminal or kill -9.
func stopWithDev() {
	var file syscall.Stat_t
	if syscall.Fstat(devPipeDescriptor, &file) != nil || file.Mode&syscall.S_IFMT != syscall.S_IFIFO {
		return // An older dev passes no pipe.
	}
	if _, err := io.Copy(io.Discard, os.NewFile(devPipeDescriptor, "pipe from dev")); err == nil {
		_ = syscall.Kill(os.Getpid(), syscall.SIGTERM) // A process may always signal itself.
	}
}
