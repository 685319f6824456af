package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"testing"
)

// Every operator edits the packaged settings. If a release changes that file too, dpkg asks which one to keep, and an
// upgrade without a terminal fails.
func TestPackages_KeepTheSettingsFileOfEarlierReleases(t *testing.T) {
	const released = "3e21fbd571342f4cb2be6cf475c660c54b33f8709bd3b41da020fb35a6aed76a"
	content, err := os.ReadFile("files/server.properties")
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(content)); got != released {
		t.Errorf("files/server.properties has the checksum %s, want %s; put new advice into the manual instead", got, released)
	}
}
