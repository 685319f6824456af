// Package mirrors tests mirrors, standbys, promotions and failbacks with two clusters in one process.
package mirrors
