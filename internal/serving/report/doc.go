// Package report declares the admin routes of a broker, each with the type of its JSON response. Package admin serves
// the routes, and Route.Read reads them:
//
//	ledger, err := report.LossesRoute.Read(ctx, source)
//
// Brokers and commands of different versions exchange these types. So fields may be added, but not renamed or removed,
// and the zero value of a new field must be right for a broker that does not send it.
package report
