package userpages

import (
	"cmp"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

type userForm struct{ Name string }

type userPlan struct {
	Name       string
	Mechanisms []string
	Exists     bool
	IsSelf     bool // IsSelf is true if the change concerns the logged-in user.
	ACLs       aclList
	Mode       aclMode
}

// userPlanOf describes the current state of a user, and also returns the SCRAM mechanisms that the user has a password for.
func userPlanOf(r *console.Request, name string) (userPlan, []kadm.ScramMechanism, error) {
	if name == "" {
		return userPlan{}, nil, failure.Usagef("the user needs a name")
	}
	has, err := accessadmin.MechanismsOf(r.Context(), r.Admin, name)
	if err != nil {
		return userPlan{}, nil, err
	}
	rules, err := accessadmin.ACLsOfUsers(r.Context(), r.Conn.Client, name)
	return userPlan{Name: name, Mechanisms: accessadmin.MechanismNames(has), Exists: len(has) > 0, IsSelf: string(r.User) == "User:"+name,
		ACLs: listOf(rules), Mode: modeOf(r)}, has, err
}

// existingUser is like userPlanOf, for the user that the URL query names. It fails if that user has no password.
func existingUser(r *console.Request) (userPlan, []kadm.ScramMechanism, error) {
	if err := r.NeedOnCluster(kadm.OpAlter); err != nil {
		return userPlan{}, nil, err
	}
	u, has, err := userPlanOf(r, r.URL.Query().Get("user"))
	if err == nil && !u.Exists {
		err = console.NotFound("There is no user %s with a password.", display.Clean(u.Name))
	}
	return u, has, err
}

// checkEncrypted refuses to ask for a password on a connection on which the login would not ask for one.
func checkEncrypted(r *console.Request) error {
	if !r.IsInClear() {
		return nil
	}
	return &failure.Failure{Code: failure.Usage, Err: errors.New("this connection is not encrypted, so the console accepts no password"),
		Fix: "Set `admin.listen=https://HOST:PORT` on the broker, reach it through an SSH tunnel, or use `holdfast user`."}
}

// withPassword completes a proposal, so that its confirmation asks for a password and stores it as `change` says.
func withPassword(r *console.Request, p dialog.Proposal, change accessadmin.NewPassword) dialog.Proposal {
	p.CheckPassword = accessadmin.CheckPassword
	p.Apply = func() error {
		change.Password, change.Iterations = dialog.Password(r), accessadmin.DefaultIterations
		return change.Set(r.Context(), r.Admin)
	}
	return p
}

func createUser(r *console.Request) (dialog.Dialog, error) {
	f := userForm{r.URL.Query().Get("user")}
	propose := func() (dialog.Proposal, error) {
		name, err := userName(f.Name, nameReader{r}.hasUser)
		if err != nil {
			return dialog.Proposal{}, err
		}
		u, _, err := userPlanOf(r, name)
		switch {
		case err != nil:
			return dialog.Proposal{}, err
		case u.Exists:
			return dialog.Proposal{}, failure.Usagef("user %s exists; the list of users has a button that changes the password",
				display.Clean(name))
		}
		want := []kadm.ScramMechanism{accessadmin.DefaultMechanism(r.Context(), r.Conn)}
		u.Mechanisms = accessadmin.MechanismNames(want)
		p := dialog.Proposal{Plan: u, LossKinds: u.ACLs.kinds(), Command: shell.Holdfast("user create", name).With("--ask-password"),
			Button: "Create the user", Next: "/users", Notice: "User " + display.Clean(name) + " was created."}
		return withPassword(r, p, accessadmin.NewPassword{User: name, Want: want}), nil
	}
	return dialog.Dialog{Title: "Create a user", Section: "/users", Back: "/users", Name: "user", Form: f, Propose: propose},
		cmp.Or(r.NeedOnCluster(kadm.OpAlter), checkEncrypted(r))
}

func changePassword(r *console.Request) (dialog.Dialog, error) {
	u, has, err := existingUser(r)
	p := dialog.Proposal{Plan: u, Command: shell.Holdfast("user alter", u.Name).With("--ask-password"), Button: "Change the password",
		Destructive: true, Next: "/users", Notice: "The password of user " + display.Clean(u.Name) + " was changed."}
	p = withPassword(r, p, accessadmin.NewPassword{User: u.Name, Want: has, Has: has})
	return dialog.Dialog{Title: "Change the password of " + u.Name, Section: "/users", Back: "/users", Name: "password",
		Propose: func() (dialog.Proposal, error) { return p, nil }}, cmp.Or(err, checkEncrypted(r))
}

func deleteUser(r *console.Request) (dialog.Dialog, error) {
	u, has, err := existingUser(r)
	p := dialog.Proposal{Plan: u, Command: shell.Holdfast("user delete", u.Name), Button: "Delete the user", Destructive: true,
		Next: "/users", Notice: "User " + display.Clean(u.Name) + " was deleted.",
		Apply: func() error { return accessadmin.NewPassword{User: u.Name, Has: has}.Set(r.Context(), r.Admin) }}
	// A name with invisible characters or surrounding spaces could not be typed.
	if u.Name == strings.TrimSpace(display.Clean(u.Name)) {
		p.Retype = u.Name
	}
	return dialog.Dialog{Title: "Delete user " + u.Name, Section: "/users", Back: "/users", Name: "delete-user",
		Propose: func() (dialog.Proposal, error) { return p, nil }}, err
}
