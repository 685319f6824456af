// Package brokers tests whole brokers inside one process: one or several nodes with disks, a network and a clock in
// memory, and franz-go as the client. They are part of `make test`. The directories in testdata were written by earlier
// releases, and must open whole.
package brokers
