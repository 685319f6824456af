package vnet

import "net"

// Watcher is told when an operation on a connection begins to wait for the other side, and when it works again. Either
// method may be called twice in a row.
type Watcher interface {
	Pause()
	Resume()
}

// Watched is a connection whose reads and writes tell a Watcher when they wait. For TCP on Linux, the system calls are
// work. For any other connection, the whole operation counts as a wait. SendFile and WriteMore accept a *Watched.
type Watched struct {
	net.Conn
	Watcher Watcher
}

// blocking runs a read or a write, and counts its whole duration as a wait.
func (w *Watched) blocking(operation func([]byte) (int, error), p []byte) (int, error) {
	w.Watcher.Pause()
	defer w.Watcher.Resume()
	return operation(p)
}
