// Package kubernetes runs the recipes of docs/guide/kubernetes.md and docs/guide/move-from-kafka.md on a real
// Kubernetes with one node, while a producer writes. After each group of recipes, every acknowledged record must be
// stored exactly once. The commands and Helm values come from the pages, and the image comes from `make dist`.
//
//	go test -count 1 -tags rig -timeout 40m -v ./tests/release/kubernetes
//	go test -count 1 -tags rig -timeout 40m -v -run TestKubernetes/Operate/Drain ./tests/release/kubernetes
//
// The rig needs root, Debian 12 with cgroups of version 1, micromamba, iproute2 and nftables. It downloads Kubernetes,
// etcd, CoreDNS and Helm from conda-forge, and containerd, runc and the CNI plugins from Debian, into the user's cache
// directory. Kubernetes then runs in its own network, mount, pid and cgroup namespaces, without a route to the outside.
//
// HOLDFAST_RIG_DIST names the directory of an existing release. HOLDFAST_RIG_BINARY replaces the program in that
// release's image. The image of the previous release is the current image with the older program.
//
// These parts of the guides are not run, because they need more than one machine or other people's operators:
//
//   - cert-manager, load balancers, ExternalDNS, an ingress controller, the Prometheus Operator, Argo CD and Strimzi
//   - cloud roles and Azure for backups, and a mirror link with TLS
//   - a file system that grows: the rig only enlarges the claims and replaces the StatefulSet
//   - brokers on several nodes: the rig only checks where the scheduler puts their pods
//
// Files:
//
//	main_test.go       the test, which fetches the programs and then runs itself again in the namespaces
//	isolation_test.go  the namespaces, cgroups, mounts and network that keep Kubernetes away from the machine
//	images_test.go     the container images
//	node_test.go       the processes of Kubernetes, and its volumes
//	release_test.go    a Helm release with its shell commands and its load
//	operate_test.go    installing, changing settings, disruptions, volumes and DNS
//	scale_test.go      adding and removing brokers, and their placement on nodes
//	secure_test.go     TLS, authentication, and access from outside
//	upgrade_test.go    the upgrade from the previous release, the migration from another cluster, and backups
package kubernetes
