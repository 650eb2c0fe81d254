package product

import (
	"os/exec"
	"regexp"
	"runtime/debug"
	"strings"
)

// rivalModules are the Go modules of the rivals in the published tables.
var rivalModules = []struct{ name, path string }{
	{"rueidis", "github.com/redis/rueidis"},
	{"go-redis", "github.com/redis/go-redis/v9"},
	{"redis_rate", "github.com/go-redis/redis_rate/v10"},
	{"scs/redisstore", "github.com/alexedwards/scs/redisstore"},
	{"redigo", "github.com/gomodule/redigo"},
	{"groupcache-go", "github.com/groupcache/groupcache-go/v3"},
	{"Olric", "github.com/olric-data/olric"},
	{"otter", "github.com/maypok86/otter/v2"},
	{"fastcache", "github.com/VictoriaMetrics/fastcache"},
}

// Versions names the redis-server in PATH, and the rivals' modules in this program.
func Versions() string {
	list := []string{Redis + " " + redisVersion()}
	for _, m := range rivalModules {
		list = append(list, m.name+" "+moduleVersion(m.path))
	}
	return strings.Join(list, ", ")
}

const unknownVersion = "of an unknown version"

func redisVersion() string { return programVersion(redisProgram, ` v=(\S+)`) }

// PostgresVersion names the server that StartPostgres starts.
func PostgresVersion() string { return "PostgreSQL " + programVersion(postgresProgram(), `\) (\S+)`) }

func programVersion(program, pattern string) string {
	out, err := exec.Command(program, "--version").Output()
	match := regexp.MustCompile(pattern).FindSubmatch(out)
	if err != nil || match == nil {
		return unknownVersion
	}
	return string(match[1])
}

func moduleVersion(path string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return unknownVersion
	}
	for _, m := range info.Deps {
		if m.Path == path {
			return m.Version
		}
	}
	return unknownVersion
}
