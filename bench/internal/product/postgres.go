package product

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// ErrNoPostgres says that PostgreSQL's server is not installed.
var ErrNoPostgres = errors.New("PostgreSQL is not installed: apt-get install postgresql")

// postgresSettings keep the data in memory, and let no process come and go, because CPU counts only living ones.
var postgresSettings = []string{
	"listen_addresses=127.0.0.1", "unix_socket_directories=", "max_connections=300", "shared_buffers=512MB",
	"fsync=off", "checkpoint_timeout=1h", "jit=off", "autovacuum=off", "max_parallel_workers_per_gather=0",
}

// Postgres is a server with an empty database in a temporary folder.
type Postgres struct {
	// Address is a connection string.
	Address string

	dir  string
	prog *program
}

// postgresProgram looks in PATH, and then where Debian puts the programs. It returns "" if there is none.
func postgresProgram() string {
	if path, err := exec.LookPath("postgres"); err == nil {
		return path
	}
	if debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres"); len(debian) > 0 {
		return debian[len(debian)-1]
	}
	return ""
}

// StartPostgres starts a server, and waits until it answers.
func StartPostgres(ctx context.Context) (*Postgres, error) {
	path := postgresProgram()
	if path == "" {
		return nil, ErrNoPostgres
	}
	dir, err := os.MkdirTemp("", "postgres")
	if err != nil {
		return nil, err
	}
	p := &Postgres{dir: dir}
	if err := p.start(ctx, path); err != nil {
		p.Stop()
		return nil, err
	}
	return p, nil
}

func (p *Postgres) start(ctx context.Context, path string) error {
	account := cmp.Or(diesWithParent(), &syscall.SysProcAttr{})
	if os.Getuid() == 0 { // PostgreSQL refuses to run as root
		const nobody = 65534
		account.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		if err := os.Chown(p.dir, nobody, nobody); err != nil {
			return err
		}
	}
	initdb := exec.CommandContext(ctx, filepath.Join(filepath.Dir(path), "initdb"),
		"-D", "data", "-U", "bench", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync")
	initdb.Dir, initdb.SysProcAttr = p.dir, account
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, out)
	}
	ports, err := freePorts(1)
	if err != nil {
		return err
	}
	server := exec.Command(path, "-D", "data", "-p", strconv.Itoa(ports[0]))
	for _, setting := range postgresSettings {
		server.Args = append(server.Args, "-c", setting)
	}
	server.Dir, server.SysProcAttr = p.dir, account
	if p.prog, err = startCommand(ports[0], server); err != nil {
		return err
	}
	p.Address = "postgres://bench@" + p.prog.addr + "/postgres?sslmode=disable"
	return poll(ctx, func() error {
		conn, err := pgx.Connect(ctx, p.Address)
		if err != nil {
			return err
		}
		return conn.Close(ctx)
	})
}

// CPU returns the processor time of the server and of its living children.
func (p *Postgres) CPU() (sum time.Duration, err error) {
	pid := strconv.Itoa(p.prog.cmd.Process.Pid)
	children, err := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
	if err != nil {
		return 0, err
	}
	for _, pid := range append(strings.Fields(string(children)), pid) {
		stat, err := os.ReadFile(filepath.Join("/proc", pid, "schedstat"))
		if err != nil {
			continue // it has just ended
		}
		var ns time.Duration
		if _, err := fmt.Sscan(string(stat), &ns); err != nil {
			return 0, fmt.Errorf("schedstat of process %s: %w", pid, err)
		}
		sum += ns
	}
	return sum, nil
}

// Stop ends the server, and removes its folder.
func (p *Postgres) Stop() {
	if p.prog != nil {
		_ = p.prog.cmd.Process.Signal(syscall.SIGQUIT) // unlike a kill, this ends its children and frees its shared memory
		<-p.prog.done
	}
	_ = os.RemoveAll(p.dir)
}
