//go:build long

package redisfront

import (
	"testing"
)

func TestKeyWithoutKeepDeletedCanBeSetAgain(t *testing.T) {
	everyWay(t, patterns(t, "s:*=s"), "SET s:k 1 NX => +OK \n DEL s:k => :1 \n SET s:k 2 NX => +OK \n DEL s:k => :1 \n SET s:k 3 => +OK \n GET s:k => 3")
}
