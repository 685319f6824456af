package rig

import (
	"os"
	"path/filepath"
	"testing"
)

// crashVariable makes the test's child process "panic", or "exit" with the same status.
const crashVariable = "HOLDFAST_TEST_CRASH"

type commandTarget struct {
	Target
	command Command
}

func (c commandTarget) Command(testing.TB, Place) Command { return c.command }

// errorCounter counts the errors of a test instead of failing it.
type errorCounter struct {
	testing.TB
	count int
}

func (e *errorCounter) Errorf(string, ...any) { e.count++ }

func TestStartBroker_APanicFailsTheTest(t *testing.T) {
	switch os.Getenv(crashVariable) {
	case "panic":
		panic("on purpose")
	case "exit":
		os.Exit(crashStatus)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	// The cases share a log, like the starts of one broker.
	command := Command{Path: self, Args: []string{"-test.run=^" + t.Name() + "$"}, Log: filepath.Join(t.TempDir(), "log")}
	for _, c := range []struct {
		end, fault string
		want       int
	}{{"panic", "", 1}, {"panic", FaultNoFsync, 0}, {"exit", "", 0}} {
		var got errorCounter
		t.Run(c.end, func(t *testing.T) {
			got.TB, command.Env = t, []string{crashVariable + "=" + c.end}
			<-StartBroker(&got, commandTarget{command: command}, Place{Fault: c.fault}).Done()
		})
		if got.count != c.want {
			t.Errorf("%+v: got %d errors", c, got.count)
		}
	}
}
