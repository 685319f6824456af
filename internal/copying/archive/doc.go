// Package archive reads, writes and deletes the objects of an archive in a store. It needs no cluster.
//
// What it is not: it decides neither what is uploaded nor what is deleted (catalog does), and nothing here runs by itself
// (archiver does).
//
// # Invariants
//
//  1. Nothing is returned whose checksum was not compared. An object that is missing or differs is an error with its name.
//  2. No range of a log is held while the store is called.
//  3. A sweep that cannot read all of its manifest deletes nothing.
package archive
