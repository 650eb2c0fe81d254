//go:build long

package redisfront

import (
	"crypto/sha1"
	"fmt"
	"testing"
)

// The scripts of these tests have no spaces, so that each is one argument.
const increment = `return(redis.call('incr',KEYS[1]))`

func TestScripts(t *testing.T) {
	sha := fmt.Sprintf("%x", sha1.Sum([]byte(increment)))
	everyWay(t, patterns(t, "s:*=s,keep-deleted=10m"), `
		EVALSHA `+sha+` 1 k         => -NOSCRIPT …
		SCRIPT LOAD `+increment+`   => `+sha+`
		SCRIPT EXISTS `+sha+` none  => [:1 :0]
		SET k 1 EX 99999            => +OK
		EVALSHA `+sha+` 1 k         => :2
		EVALSHA_RO `+sha+` 1 k      => -ERR …
		EVAL_RO return(redis.call('ttl',KEYS[1])) 1 k => :99…
		EVAL return(ARGV[1]) 0 a    => a
		EVAL redis.call('del',KEYS[1])redis.call('del',KEYS[2]) 2 k l => -STOPPED …
		EVAL repeat(redis.call)('del',KEYS[1])until(false) 1 k => -STOPPED …
		EVAL return(string.rep('a',2^32)) 1 k => -STOPPED …
		GET k                       => 2
		MULTI                       => +OK
		SET k 5                     => +QUEUED
		EVALSHA `+sha+` 1 k         => +QUEUED
		EVAL return(1) 0            => +QUEUED
		GET k                       => +QUEUED
		EXEC                        => [+OK :6 :1 6]
		DEL s:k                     => :0
		EVALSHA `+sha+` 1 s:k       => -DELETED …
		SCRIPT FLUSH                => +OK
		EVALSHA `+sha+` 1 k         => -NOSCRIPT …`)
}
