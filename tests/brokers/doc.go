// Package brokers tests whole brokers inside one process: one or several nodes with disks, a network and a clock in
// memory, and franz-go as the client. They are part of `make test`. The directories in testdata were written by earlier
// releases, and must open whole.
//
// The clock is that of a testing/synctest bubble, but the order of goroutines is not fixed: settle_test.go has what keeps
// it from deciding a test. Sweeps over seeds and crash points have their full size with HOLDFAST_RIG_FULL=1. With -short,
// which is for the race detector, only the tests in which much happens at once run: see busyBubble.
package brokers
