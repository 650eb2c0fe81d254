package redisfront

import (
	"regexp"
	"strconv"
)

// figure returns a number of INFO, or -1 if that lacks it.
func (c *client) figure(name string) int {
	found := regexp.MustCompile(`\n` + name + `[:=](\d+)`).FindStringSubmatch(c.do("INFO"))
	if found == nil {
		return -1
	}
	n, _ := strconv.Atoi(found[1])
	return n
}
