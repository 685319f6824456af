// Command holdfast is the broker, its tools and its console in one binary.
package main

import (
	"os"

	"holdfast/internal/cli"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/node/machine"
	"holdfast/internal/storage/objects/azure"
)

func main() {
	archivestore.RegisterAzure(azure.Opener{Getenv: os.Getenv}.Open)
	machine.LimitDecompression()
	os.Exit(cli.Main(os.Args))
}
