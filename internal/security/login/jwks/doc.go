// Package jwks loads and refreshes the JSON Web Key Set with which OAUTHBEARER tokens are verified, from the file
// or URL in the broker's configuration.
//
// The package only fetches keys. Package login decides which tokens are valid. Nothing that a client sends
// influences where keys are fetched from.
//
// # Invariants
//
//  1. At most one fetch runs at a time, with limits on its duration and size. Redirects are not followed.
//  2. After a failed fetch, retries back off exponentially, and the last good keys stay in use.
//  3. Once keys are loaded, tokens with unknown keys trigger at most one fetch per refetchIntervalMin, however many
//     such tokens arrive.
package jwks
