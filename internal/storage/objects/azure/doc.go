// Package azure implements objects.Store on a container of Azure Blob Storage. Each object is a block blob that is
// uploaded with one request.
//
// This is the only package that imports Microsoft's SDK. The main package registers an Opener with package
// archivestore, so that the test programs of other packages do not link the SDK.
//
// # Invariants
//
//  1. The invariants of packages objects and httpstore hold. The SDK never retries a request.
//  2. Only the account's endpoint is contacted, and with workload identity also the login service Microsoft Entra ID.
//     The instance metadata service is never contacted.
//  3. No error contains an account key, the signature of a SAS token, or a token of workload identity.
package azure
