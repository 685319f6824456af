// Package links tests broken network links between brokers. It runs three or five real brokers, each in its own
// network namespace, and breaks the network between them with nft. Writes must continue, `cluster health` must
// report the broken links, and no record may be lost.
//
// Each test case runs in its own process and network namespace, which contains the clients and routes traffic
// between the brokers. Package netns provides the namespaces, and the delay to a distant site.
//
// The tests need root, ip, nft, nsenter and kcat. A full run breaks every link and enforces the documented time
// limits. A small run tries two faults and allows four times as long:
//
//	HOLDFAST_RIG_FULL=1 go test -count 1 -tags rig -parallel 7 -v -run TestEachBrokenLink/3_brokers ./tests/faults/links
package links
