// Package quickstart runs the commands of the README, the tour and testdata/losses.md as they are printed.
//
// A page marks its blocks in the fence:
//
//	```sh quickstart server    one command that stays: started, and left running
//	```sh quickstart           commands for a second terminal, run by bash -e
//	```text quickstart output  lines that the block before must have printed;
//	                           "..." stands for anything, in a line or for lines
//	```text quickstart paste   output of the server; its last line is a command, which
//	                           is run and stays
//	```sh test                 the one command that runs the whole test suite
//
// A command that names PROCESS means the process of the broker that leads partition 0,
// as a reader finds it: the leader in the describe of the block before, its process in
// what the server printed.
//
// They run in order, in the checkout, in a fresh HOME. A test without the build
// tag rig checks that the marks are there and that .ci/run calls the test
// command as printed.
package quickstart
