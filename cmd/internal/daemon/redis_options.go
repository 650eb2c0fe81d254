package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
	"github.com/peercache/peercache/redisfront"
)

const (
	passwordFlag     = "redis-password-file"
	passwordVariable = "PEERCACHE_REDIS_PASSWORD"
	certFlag         = "redis-tls-cert"
	keyFlag          = "redis-tls-key"
	stdinFlag        = "leave-with-stdin"
)

// redisConfig has the settings of the Redis listener.
type redisConfig struct {
	addr                   string // host:port or unix:PATH; empty for no listener
	wantsTLS               bool   // the address was a rediss:// URL
	passwordFile, password string // the password that Redis clients must send; the file takes precedence
	certFile, keyFile      string
	patterns               []redisfront.Pattern
}

// withSidecarOptions returns the flags of peercache: its own, followed by those of demo-node.
func (c *config) withSidecarOptions(common []settings.Option) []settings.Option {
	web := &common[slices.IndexFunc(common, func(o settings.Option) bool { return o.Flag == "http" })]
	web.Help, web.Set = web.Help+"; off for none", orOff(web.Set)
	r := &c.redis
	return append([]settings.Option{
		settings.New("redis", "", "where Redis clients connect: host:port, a port on loopback, or unix:PATH; any other address than loopback or a Unix socket needs a password", orOff(r.setAddr)),
		settings.New(passwordFlag, "", "file with the password that Redis clients must send (or set "+passwordVariable+" to the password)", settings.FileName(&r.passwordFile)),
		settings.New(certFlag, "", "PEM file with the certificate chain for Redis clients on TCP; read again when it changes", pemFile(&r.certFile)),
		settings.New(keyFlag, "", "PEM file with the certificate's private key", pemFile(&r.keyFile)),
		settings.New(settings.PatternFlag, "", "keep the keys with a prefix in a named cache: PREFIX*=CACHE[,db=N][,keep-deleted=1m][,ttl=24h][,tags=JSON.PATH][,reserve=0.5]; repeat the flag, or separate patterns by semicolons", patterns(&r.patterns)),
		settings.New(stdinFlag, "off", "on or off: leave when standard input ends, for a node that is the child of an application; if that input is a pipe, SIGINT is ignored", settings.Switch(&c.leaveWithStdin)),
	}, common...)
}

// withValues gives -client and -leave-with-stdin a value if they have none. Package flag knows only flags
// that always take the next argument, and flags that never do.
func (prog Program) withValues(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		bare := i+1 == len(args) || strings.HasPrefix(args[i+1], "-")
		is := func(flag string) bool { return arg == "-"+flag || arg == "--"+flag }
		if bare && (is(clientFlag) || prog == Peercache && is(stdinFlag)) {
			args[i] += "=on"
		}
	}
	return args
}

// complete reads the password's variable, and checks that the settings fit together.
func (r *redisConfig) complete(env func(string) string, fileIsFlag bool) error {
	if given := env(passwordVariable); typed.Trim(given) != "" {
		r.password = given
	}
	socket := strings.HasPrefix(r.addr, unixScheme)
	switch {
	case r.password != "" && r.passwordFile != "" && !fileIsFlag:
		return fmt.Errorf("%s and %[1]s_FILE are both set: want one of them", passwordVariable)
	case (r.certFile == "") != (r.keyFile == ""):
		return fmt.Errorf("only one of -%s and -%s is given: want both, also if they are one file", certFlag, keyFlag)
	case r.wantsTLS && r.certFile == "":
		return fmt.Errorf("-redis is a rediss:// URL: want -%s and -%s too", certFlag, keyFlag)
	case socket && r.certFile != "":
		return fmt.Errorf("-redis is a Unix socket, which has no TLS: want host:port, or no -%s", certFlag)
	case r.addr == "" && (r.certFile != "" || r.passwordFile != "" || len(r.patterns) > 0):
		return errors.New("there are settings for Redis clients, but no address: want -redis too")
	}
	return nil
}

// readPassword returns the password in the file that a flag names, or "" if it names none. Unlike the cluster's secret, a
// password may have any character, because existing clients already use it. No error quotes the file's name, which may be
// the password itself by mistake.
func readPassword(flag, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	b, err := settings.ReadSmall(file)
	if named := (*fs.PathError)(nil); errors.As(err, &named) {
		err = named.Err
	}
	if err != nil {
		return "", fmt.Errorf("-%s: %w: want the name of a file that has the password", flag, err)
	}
	given := strings.TrimRight(typed.Decode(string(b)), "\r\n")
	switch password := typed.Trim(given); {
	case password == "":
		return "", fmt.Errorf("-%s: the file is empty", flag)
	case !utf8.ValidString(password) || strings.ContainsRune(password, 0):
		return "", fmt.Errorf("-%s: the file has binary data: want text, made with: openssl rand -hex 32", flag)
	case strings.ContainsAny(password, "\r\n"):
		return "", fmt.Errorf("-%s: the file has several lines: want only the password", flag)
	default:
		return given, nil
	}
}

// passwordForms returns a password without blanks and quotes around it, and also untrimmed if that differs. The listener
// accepts both, because a client may read the same variable, or have the clean password in a file of its own.
func passwordForms(given string) (plain string, others []string) {
	if plain = typed.Trim(given); plain != given {
		others = []string{given}
	}
	return plain, others
}
