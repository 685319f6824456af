// Package shell quotes and escapes names so that a person can safely read them in a terminal or paste them into a
// shell. Clients choose the names of groups, users and members, and the names may contain any byte.
//
// # Invariants
//
//  1. A shell reads the result of Word as one argument with exactly the original bytes, and executes no part of it.
//  2. A name that cannot be passed as an argument never appears in a Command. The placeholder NAME appears instead.
//  3. No returned text contains a character that a terminal would interpret, except the line breaks and tabs that
//     Lines keeps.
package shell
