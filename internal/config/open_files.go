package config

import "fmt"

// Of the files that a process may have open, a quarter within these bounds is kept for
// clients, other brokers and what is open for a moment only. Each partition takes one.
const (
	keptFilesMin = 128
	keptFilesMax = 10_000
)

// adminConnectionsMin is the least limit of the admin port. So many connections fit into keptFilesMin.
const adminConnectionsMin = 32

// LogsMax is how many partitions a broker keeps open whose process may have that many
// files open. 0: without limit.
func LogsMax(openFiles int) int {
	if openFiles <= 0 {
		return 0
	}
	kept := min(max(openFiles/4, keptFilesMin), keptFilesMax)
	return max(openFiles-kept, openFiles/4, 1)
}

// LogsKept is LogsMax for logs that hold records already. They stay open as long as clients
// get in at all: a directory that was served before goes on.
func LogsKept(openFiles int) int {
	return max(LogsMax(openFiles), openFiles-keptFilesMin)
}

// ConnectionsMax is how many connections a broker with so many open partitions has files
// for. 0: without limit.
func ConnectionsMax(openFiles, logs int) int {
	if openFiles <= 0 {
		return 0
	}
	admin := AdminConnectionsMax(openFiles) - adminConnectionsMin
	return max(openFiles-logs-admin-keptFilesMin/2, keptFilesMin/4)
}

// AdminConnectionsMax is how many connections the admin port keeps open. openFiles is 0 without a limit.
func AdminConnectionsMax(openFiles int) int {
	const most = 1024
	if openFiles <= 0 {
		return most
	}
	return min(max(openFiles/64, adminConnectionsMin), most)
}

// RaiseOpenFiles is what somebody does who needs more than a process may have open.
func RaiseOpenFiles(openFiles int) string {
	return fmt.Sprintf("its process may open only %d files: raise that limit (ulimit -n, LimitNOFILE= for systemd, --ulimit nofile= for Docker) and restart it", openFiles)
}
