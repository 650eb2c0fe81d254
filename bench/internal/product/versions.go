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
	{"scs/redisstore", "github.com/alexedwards/scs/redisstore"},
	{"redigo", "github.com/gomodule/redigo"},
	{"groupcache-go", "github.com/groupcache/groupcache-go/v3"},
	{"Olric", "github.com/olric-data/olric"},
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

func redisVersion() string {
	out, err := exec.Command(redisProgram, "--version").Output()
	match := regexp.MustCompile(` v=(\S+)`).FindSubmatch(out)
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
