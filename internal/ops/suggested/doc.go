// Package suggested adds the flags that name a cluster to the commands that a text suggests. The CLI and the console use
// it, because a command without such flags goes to the cluster of the user's profile.
package suggested
