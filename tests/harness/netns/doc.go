// Package netns builds networks for rigs from Linux network namespaces. It needs root, ip and nsenter.
//
// A test first runs itself again in a namespace of its own, with Rerun, so the machine's network never changes. The
// namespaces are unnamed and have no external route, and each disappears with its last process.
package netns
