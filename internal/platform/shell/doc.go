// Package shell keeps names as text where a person reads or pastes them. Clients choose the
// names of groups, users and members, and any byte may be in them.
//
// # Invariants
//
//  1. A shell reads a Word as one argument with exactly its bytes, and runs nothing of it.
//  2. A name that no program can be given is in no Command: NAME stands in its place.
//  3. Nothing that this package returns has a character that a terminal acts on, apart from
//     the line breaks and tabs that Lines keeps.
package shell
