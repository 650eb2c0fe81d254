package redisfront_test

import (
	"fmt"

	"github.com/peercache/peercache/redisfront"
)

func ExampleDecode() {
	// What a cache has after "HSET key name alice".
	kind, items, err := redisfront.Decode([]byte("\xffpcr\x00\xc1\x01h\x04name\x05alice"))
	fmt.Printf("%s %q %v\n", kind, items, err)
	// Output: hash ["name" "alice"] <nil>
}
