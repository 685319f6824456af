// Package report declares the admin routes of a broker, each with the type of its JSON response. Package admin serves
// the routes, and Route.Read reads them:
//
//	ledger, err := report.LossesRoute.Read(ctx, source)
//
// Brokers and commands of different versions exchange these types. So fields may be added, but not renamed or removed,
// and the zero value of a new field must be right for a broker that does not send it.
//
// # File map
//
//	routes.go        each route with its type
//	read.go          reading a route
//	model.go         from reports to the model of the cluster
//	selection.go     queries for some topics or partitions
//	status.go        a broker's status
//	check_status.go  the findings in that status, also those of other versions
//	partitions.go    a broker's replicas
//	unsettled.go     the leaderless and under-replicated partitions of a large cluster
//	access.go        what ACLs would refuse
//	connections.go   open connections
//	console.go       the link that opens the console
//	losses.go        the loss ledger
//	traffic.go       throughput and latency
//	transactions.go  transactions
//	weak_acks.go     producers with acks=0 or acks=1
package report
