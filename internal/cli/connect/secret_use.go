package connect

import "github.com/spf13/cobra"

// SecretUse says when a command that has no SASL login authenticates with the broker secret instead. The secret permits
// managing users, ACLs, quotas, mirrors and backups, and describing the cluster and its topics. It reaches only the
// brokers of the command's own machine, which forward admin requests but not ListOffsets. A command that needs more must
// not use it.
type SecretUse string

const (
	// SecretNever is the default.
	SecretNever SecretUse = "never"
	// SecretFirst tries the secret before a normal connection. It is for commands that need an administrator in every
	// security.mode, and must work before there is one.
	SecretFirst SecretUse = "first"
	// SecretIfDenied uses the secret if a normal connection is denied access.
	SecretIfDenied SecretUse = "if denied"
	// SecretIfDeniedOrClosed also uses it if every bootstrap broker closes the connection. A broker at max.connections does
	// that, but still accepts the secret from its own machine.
	SecretIfDeniedOrClosed SecretUse = "if denied or closed"
)

const secretAnnotation = "broker secret"

// For declares this use for cmd, and for those of its subcommands that declare none, and returns cmd. If the use depends
// on flags or arguments, the running command calls For before it connects.
func (u SecretUse) For(cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[secretAnnotation] = string(u)
	return cmd
}

// SecretUseOf returns the use that cmd or its nearest parent has declared.
func SecretUseOf(cmd *cobra.Command) SecretUse {
	for ; cmd != nil; cmd = cmd.Parent() {
		if use, isDeclared := cmd.Annotations[secretAnnotation]; isDeclared {
			return SecretUse(use)
		}
	}
	return SecretNever
}
