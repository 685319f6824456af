package serve

import (
	"bytes"
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
)

// reap takes the exit status of every orphan until ctx ends.
func (o *orphans) reap(ctx context.Context) {
	ended := make(chan os.Signal, 1) // one that is waiting stands for all that come
	signal.Notify(ended, syscall.SIGCHLD)
	defer signal.Stop(ended)
	for {
		o.reapAll()
		select {
		case <-ended:
		case <-ctx.Done():
			return
		}
	}
}

func (o *orphans) reapAll() {
	o.mu.Lock()
	defer o.mu.Unlock()
	processes, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return // only a malformed pattern
	}
	for _, name := range processes {
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(name)))
		if err == nil && !o.mu.own[pid] && isZombie(name, os.Getpid()) {
			_, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil) // nobody asks how it ended
		}
	}
}

// isZombie reports whether a process has ended and waits for parent.
func isZombie(stat string, parent int) bool {
	text, err := os.ReadFile(stat)
	if err != nil {
		return false // it is gone
	}
	// PID (NAME) STATE PARENT ..., and the name may have anything in it.
	fields := bytes.Fields(text[bytes.LastIndexByte(text, ')')+1:])
	return len(fields) > 1 && string(fields[0]) == "Z" && string(fields[1]) == strconv.Itoa(parent)
}
