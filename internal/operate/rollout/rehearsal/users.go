package rehearsal

import (
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"rhid/announce/kernel/readback"
)

// This file finds the user who sends the host's packets of a flow, because an output chain may admit only some users.

// UserID identifies an account.
type UserID uint32

const (
	root UserID = 0
	// kernel stands for the kernel's own packets, which belong to no user. It is the ID of nobody, whom no rule is expected to admit.
	kernel UserID = 65534
)

// group returns the ID of the user's primary group.
func (id UserID) group() int {
	account, err := user.LookupId(strconv.Itoa(int(id)))
	if err != nil {
		return int(id)
	}
	gid, _ := strconv.Atoi(account.Gid) //nolint:errcheck // on Linux it is a number
	return gid
}

func (id UserID) String() string {
	if id == kernel {
		return "the kernel"
	}
	name := strconv.Itoa(int(id))
	if account, err := user.LookupId(name); err == nil {
		name = account.Username
	}
	return "the user " + name
}

// userBehind returns the user of a program. That is the owner of its control socket or, while it does not run, its usual account.
func userBehind(socket, account string) UserID {
	if info, err := os.Stat(socket); err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			return UserID(stat.Uid)
		}
	}
	return userNamed(account, root)
}

func userNamed(name string, fallback UserID) UserID {
	if account, err := user.Lookup(name); err == nil {
		if id, err := strconv.ParseUint(account.Uid, 10, 32); err == nil {
			return UserID(id)
		}
	}
	return fallback
}

func (n *Node) daemonUser() UserID { return userBehind(n.Config.Control.Socket, "rhid") }

func ospfUser(settings readback.Settings, in *readback.Instance) UserID {
	if in.Daemon == readback.BIRD {
		return userBehind(settings.BIRDSocket, "bird")
	}
	return userBehind(filepath.Join(settings.FRRDirectory, in.Name+".vty"), "frr")
}

// sentBy sets the user of some flows.
func sentBy(id UserID, flows ...Flow) []Flow {
	for i := range flows {
		flows[i].User = id
	}
	return flows
}
