package compat

import (
	"runtime"
	"slices"
	"strings"
)

// A form describes a command. A word in lower case stands for one of the choices with that name, or
// for a time (see generator.time). With "?" it may be missing, and with "+" it may repeat.
var (
	// oneKeyForms also run inside scripts. A form that is listed twice is chosen twice as often.
	oneKeyForms = []string{
		"GET key", "GET key", "SET key value", "SET key value setoption+", "SET key value setoption+",
		"SETEX key seconds value", "PSETEX key millis value", "SETNX key value", "GETSET key value",
		"GETDEL key", "GETEX key getoption? getoption?", "GETRANGE key integer integer", "STRLEN key",
		"SETRANGE key small value", "APPEND key value",
		"INCR key", "DECR key", "INCRBY key integer", "DECRBY key integer",
		"DEL key", "DEL key", "UNLINK key", "EXISTS key", "TYPE key", "MGET key", "MSET key value", "MSETNX key value",
		"EXPIRE key seconds condition? condition?", "PEXPIRE key millis condition?",
		"EXPIREAT key date condition?", "PEXPIREAT key millidate condition? condition?",
		"PERSIST key", "TTL key", "PTTL key", "EXPIRETIME key", "PEXPIRETIME key",
		"HSET key pair+", "HSET key pair+", "HMSET key pair+", "HSETNX key pair", "HINCRBY key member integer",
		"HGET key member", "HMGET key member+", "HDEL key member+", "HGETALL key", "HKEYS key", "HVALS key",
		"HLEN key", "HEXISTS key member", "HSCAN key 0 scanoption?",
		"SADD key member+", "SADD key member+", "SREM key member+", "SMEMBERS key", "SISMEMBER key member", "SCARD key",
		"INCRBYFLOAT key float", "HINCRBYFLOAT key member float",
		"ZADD key scored+", "ZADD key scored+", "ZADD key scored+", "ZADD key addoption+ scored scored?", "ZINCRBY key scored",
		"ZREM key member+", "ZSCORE key member", "ZMSCORE key member+", "ZCARD key", "ZRANK key member", "ZREVRANK key member",
		"ZCOUNT key bound bound", "ZREMRANGEBYSCORE key bound bound", "ZREMRANGEBYRANK key integer integer",
		"ZRANGE key integer integer rangeoption? rangeoption?", "ZREVRANGE key integer integer rangeoption?",
		"ZRANGE key bound bound BYSCORE rangeoption? rangeoption?", "ZRANGEBYSCORE key bound bound rangeoption? rangeoption?",
		"ZREVRANGEBYSCORE key bound bound rangeoption? rangeoption?", "ZPOPMIN key small?", "ZPOPMAX key small?", "ZSCAN key 0 scanoption?",
	}
	// lexForms need a sorted set with equal scores. Redis leaves their result open for any other.
	lexForms = []string{
		"ZRANGE key lex lex BYLEX rangeoption? rangeoption?", "ZRANGEBYLEX key lex lex rangeoption?", "ZREVRANGEBYLEX key lex lex rangeoption?",
		"ZLEXCOUNT key lex lex", "ZREMRANGEBYLEX key lex lex",
	}
	severalKeysForms = []string{
		"MGET key+", "MSET entry+", "MSETNX entry+", "DEL key+", "UNLINK key+", "EXISTS key+", "TOUCH key+",
		"RENAME key key", "RENAME key key", "KEYS glob",
	}
	serverForms = []string{
		"PING value?", "ECHO value", "SELECT database", "SELECT database", "FLUSHDB flushoption?", "FLUSHALL flushoption?",
		"TIME", "HELLO", "HELLO badversion", "AUTH " + password, "AUTH value", "AUTH value " + password, "INFO SERVER",
		"SCAN badcursor", "SCAN 0 badscanoption", "HSCAN key badcursor", "EVAL return badcount key",
		"EVALSHA " + strings.Repeat("0", 40) + " 1 key", "JUNK value? value?", "EXEC", "DISCARD",
		"CLIENT SETNAME name", "CLIENT GETNAME", "CLIENT ID", "CLIENT JUNK", "CONFIG GET databases", "CONFIG GET JUNK",
		"FUNCTION FLUSH flushoption?", "SCRIPT JUNK",
		"MEMORY USAGE key memoryoption? memoryoption?", "MEMORY JUNK",
	}
	// walkForms begin at cursor 0, and go on until the server returns it.
	walkForms = []string{
		"SCAN 0 scanoption? scanoption? typeoption?", "SCAN 0 COUNT 1", "HSCAN key 0 scanoption? scanoption?", "SSCAN key 0 scanoption? scanoption?",
		"ZSCAN key 0 scanoption? scanoption?",
	}
)

// The nodes round a sum as Redis does on amd64. On other processors Redis has other last digits.
func init() {
	if runtime.GOARCH != "amd64" {
		oneKeyForms = slices.DeleteFunc(oneKeyForms, func(form string) bool { return strings.Contains(form, "FLOAT") })
	}
}

// choices are forms again, so an option can have an argument.
var choices = map[string][]string{
	"setoption":     {"NX", "XX", "GET", "KEEPTTL", "EX seconds", "PX millis", "EXAT date", "PXAT millidate"},
	"getoption":     {"PERSIST", "EX seconds", "PX millis", "EXAT date", "PXAT millidate"},
	"condition":     {"NX", "XX", "GT", "LT"},
	"flushoption":   {"SYNC", "ASYNC"},
	"scanoption":    {"MATCH glob", "COUNT 1", "COUNT 3", "COUNT 1000"},
	"typeoption":    {"TYPE STRING", "TYPE HASH", "TYPE SET", "TYPE ZSET", "TYPE LIST", "TYPE JUNK"},
	"badscanoption": {"COUNT 0", "COUNT -1", "COUNT JUNK", "MATCH", "JUNK 1"},
	"memoryoption":  {"SAMPLES small", "SAMPLES", "JUNK 1"},
	"pair":          {"member value"},
	"scored":        {"score member"},
	"unscored":      {"0 member"},
	"addoption":     {"NX", "XX", "GT", "LT", "CH", "INCR"},
	"rangeoption":   {"WITHSCORES", "WITHSCORES", "REV", "LIMIT small small", "LIMIT 0 integer"},
	"entry":         {"key value"},
}

// words are arguments as they are sent. There are few keys, so that commands meet each other's data.
var words = map[string][]string{
	"key":    {"a", "b", "ab", "user:1", "", "\xff\x00\r\n*"},
	"member": {"f", "g", "1", "-2", "", "\x00\xfe"},
	"value": {
		"", "v", "two words", "0", "7", "-3", "007", "1.5", " 1", "9223372036854775807", "-9223372036854775808",
		"\r\n+OK\r\n", "\x00\xff", `{"id":1}`, strings.Repeat("long", 300),
		"\xffpcr\x00\xc1", "\xffpcr\x00\xc1\x01h\x01f\x01v", // as the nodes store a hash
	},
	"integer": {
		"0", "1", "2", "5", "-1", "-2", "-100", "100", "9223372036854775807", "-9223372036854775808",
		"9223372036854775808", "", "+1", "-0", "1.0", "x",
	},
	"score":      {"0", "1", "1", "2", "-3", "0.1", "2.5", "-0", "1e30", "1700000000123", "inf", "-inf", "+1", "0x10", "nan", "1e999", " 1"},
	"bound":      {"-inf", "-inf", "+inf", "+inf", "0", "1", "(1", "2.5", "(2.5", "-3", "(inf", "(", "", "1e999", "nan", "[1"},
	"lex":        {"-", "-", "+", "+", "[f", "(f", "[g", "(1", "[", "(", "f", ""},
	"float":      {"1", "-2", "0.5", "-1.25", "3e3", "0x10", "inf", "nan", "", "1 ", "1e99999"},
	"name":       {"", "shop", "two words", "\r\n", "\xff"},
	"small":      {"0", "1", "3", "20", "-1", "-7", "x"},
	"glob":       {"*", "*", "**", "a*", "?", "*b", "[a-f]", "[^a]*", "user:?", "*\\*", "\xff*", "", "[", "\\", "[b-a]*", "*[]", "-?"},
	"database":   {"0", "0", "0", "1", "1", "15", "16", "-1", "x", "99999999999"},
	"databases":  {"databases"},
	"badversion": {"1", "4", "x"},
	"badcursor":  {"x", "1x", " 1", "18446744073709551616"},
	"badcount":   {"-1", "2", "x"},
	"return":     {"return 1"},
}

// scripts get one key and two values.
var scripts = []string{
	// Locks and rate limiters send scripts like these.
	`if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`,
	`redis.call('set', KEYS[1], 0, 'NX') return {redis.call('incrby', KEYS[1], ARGV[1]), redis.call('pttl', KEYS[1]) > 0}`,
	`if redis.call('exists', KEYS[1]) == 1 then return redis.call('incr', KEYS[1]) else return false end`,
	// A script that fails keeps its earlier writes.
	`redis.call('set', KEYS[1], ARGV[1]) return redis.call('hget', KEYS[1], ARGV[2])`,
	`local r = redis.pcall('incr', KEYS[1]) return {type(r), type(r) == 'table' and r.err}`,
	`return {pcall(redis.call, 'get', KEYS[1])}`,
	// Values between Lua and the protocol.
	`return {KEYS[1], ARGV[1], #ARGV[2], {#KEYS, {}}}`,
	`return {1, 2.9, -2.9, '3', true, false, nil, 4}`,
	`return {type(redis.call('get', KEYS[1])), redis.call('type', KEYS[1]).ok}`,
	`redis.call('set', KEYS[1], #ARGV[1] / 4) return redis.call('get', KEYS[1])`,
	`return redis.call('set', KEYS[1], 2^53 + #ARGV[1] * 1e6)`,
	`return redis.call('set', KEYS[1], {})`,
	`return redis.call()`,
	`return redis.status_reply('FINE')`, `return redis.error_reply('MINE no')`, `return {err = 'plain'}`, `return {ok = 'a\r\nb'}`,
	`return nil`, `return true`, `return false`, `return`,
	`return cjson.decode(cjson.encode({ARGV[1], #ARGV[2] / 4, true}))`, `return cjson.encode({id = ARGV[1]})`,
	`return {string.find(ARGV[1], '%d+'), (string.gsub(ARGV[2], '%a', '<%0>')), table.concat(ARGV, ',')}`,
	`return redis.sha1hex(ARGV[1])`,
	`return {tonumber(ARGV[1]) ~= nil, string.sub(ARGV[1], 2, -2), string.upper(ARGV[2]), ARGV[1] .. #ARGV[2]}`,
	`return string.format('%d %s %.0f', #ARGV[1], 'x', '12.7')`,
}
