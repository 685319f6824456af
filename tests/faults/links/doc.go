// Package links runs three and five real brokers, each in a network namespace of its own, and breaks the network
// between them with nft. Writes have to go on, health has to name the links, and nothing may be lost.
//
// Each case runs in a process and a namespace of its own, which holds the clients and routes between the brokers. No
// namespace has a name or a way out, so each ends with its last process. A distant site is behind a relay between two
// tun devices, because not every kernel has netem.
//
// It needs root, ip, nft, nsenter and kcat. A full run tries every link, and holds the brokers to the stated times. A
// small one tries two faults, and allows four times as much:
//
//	HOLDFAST_RIG_FULL=1 go test -count 1 -tags rig -parallel 7 -v -run TestEachBrokenLink/3_brokers ./tests/faults/links
package links
