package serve

import (
	"os/exec"
	"sync"
)

// orphans are processes whose parent has ended. The system gives them to process 1, which
// has to take their exit status, or they stay as zombies. That of its own children is left to
// whoever waits for them. The zero value is ready.
type orphans struct {
	mu struct {
		sync.Mutex
		own map[int]bool // children that somebody waits for
	}
}

// start starts a child whose exit status belongs to the caller. Every child is started so.
func (o *orphans) start(cmd *exec.Cmd) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return err
	}
	if o.mu.own == nil {
		o.mu.own = map[int]bool{}
	}
	o.mu.own[cmd.Process.Pid] = true
	return nil
}

// ended says that the caller has waited for a child.
func (o *orphans) ended(pid int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.mu.own, pid)
}
