// Package links tests broken network links between brokers. It runs three or five real brokers, each in its own
// network namespace, and breaks the network between them with nft. Writes must continue, `cluster health` must
// report the broken links, and no record may be lost.
//
// Each test case runs in its own process and network namespace, which contains the clients and routes traffic
// between the brokers. The namespaces are unnamed and have no external route, so each disappears with its last
// process. A distant site is simulated by a relay between two tun devices, because some kernels lack netem.
//
// The tests need root, ip, nft, nsenter and kcat. A full run breaks every link and enforces the documented time
// limits. A small run tries two faults and allows four times as long:
//
//	HOLDFAST_RIG_FULL=1 go test -count 1 -tags rig -parallel 7 -v -run TestEachBrokenLink/3_brokers ./tests/faults/links
package links
