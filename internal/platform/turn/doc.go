// Package turn has a lock that may be held while its holder waits for the disk.
//
// Whoever waits for it waits on a channel, as tests with Go's fake clock need it (testing/synctest).
// Every partition has two, so the channel is made only when somebody has to wait.
package turn
