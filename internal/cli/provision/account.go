package provision

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"time"
)

// account is a system user. A gid of -1 leaves a file's group as it is.
type account struct{ uid, gid int }

// getentTimeout limits the wait for a directory service.
const getentTimeout = 30 * time.Second

// lookUpAccount returns the system user with the given name or uid. A uid needs no entry in the user database.
func lookUpAccount(ctx context.Context, name string) (account, error) {
	found, lookupErr := user.Lookup(name)
	if lookupErr == nil {
		return parseAccount(found.Uid, found.Gid)
	}
	// To chown, the largest number means that the owner stays.
	if uid, err := strconv.ParseUint(name, 10, 32); err == nil && uid != math.MaxUint32 {
		return account{uid: int(uid), gid: -1}, nil
	}
	// A static program reads only /etc/passwd, whereas getent also asks LDAP, SSSD and systemd's userdb.
	ctx, cancel := context.WithTimeout(ctx, getentTimeout)
	defer cancel()
	entry, err := exec.CommandContext(ctx, "getent", "passwd", "--", name).Output()
	if err != nil && ctx.Err() != nil {
		return account{}, fmt.Errorf("look up the user %s with getent: %w", name, ctx.Err())
	}
	fields := strings.Split(string(entry), ":")
	if err != nil || len(fields) < 4 {
		return account{}, lookupErr
	}
	return parseAccount(fields[2], fields[3])
}

func parseAccount(uidText, gidText string) (account, error) {
	uid, uidErr := strconv.Atoi(uidText)
	gid, gidErr := strconv.Atoi(gidText)
	return account{uid, gid}, errors.Join(uidErr, gidErr)
}
