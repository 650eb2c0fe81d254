package redisfront

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

func TestConnectionCommands(t *testing.T) {
	startOne(t, Options{}).dial().pipe(`
		PING                      => +PONG
		PING hi                   => hi
		PING a b                  => -ERR wrong number of arguments for 'ping' command
		ECHO hi                   => hi
		TIME                      => [… …]
		CLIENT SETINFO LIB-NAME x => +OK
		CLIENT MAINT_NOTIFICATIONS ON => -ERR unknown subcommand …
		CLIENT GETNAME            => nil
		CLIENT SETNAME shop       => +OK
		CLIENT SETNAME            => -ERR wrong number of arguments for 'client|setname' command
		CLIENT SETNAME é          => -ERR Client names cannot contain …
		CLIENT GETNAME            => shop
		CLIENT ID                 => :1
		CLIENT INFO               => id=1 …name=shop …
		CONFIG GET DATA* save     => [databases 16 save ]
		CONFIG GET nothing        => []
		COMMAND INFO get mset lpush => [[get :2 [] :1 :1 :1 …] [mset :-3 [] :1 :-1 :2 …] nil]
		COMMAND                   => [[append :3 …]
		COMMAND DOCS              => []
		FUNCTION FLUSH            => +OK
		FUNCTION FLUSH SYNC junk  => -ERR unknown subcommand or wrong number of arguments for 'FLUSH'…
		AUTH secret               => -ERR AUTH <password> called without any password …
		AUTH default any          => +OK
		QUIT                      => +OK
		PING                      => closed`)
}

func TestRESP3(t *testing.T) {
	everyWay(t, Options{}, `
		GET k          => nil
		HELLO 4        => -NOPROTO …
		HELLO x        => -ERR Protocol version …
		HELLO 3 COLOUR => -ERR Syntax error in HELLO option 'COLOUR'
		HELLO          => [server redis version 7.0.… proto :2 …]
		HELLO 3 SETNAME shop => %[server redis version 7.0.… proto :3 … modules []]
		CLIENT GETNAME => shop
		MGET k l       => [_ _]
		HSET h f v     => :1
		SADD s m       => :1
		HGETALL h      => %[f v]
		SMEMBERS s     => ~[m]
		INFO cluster   => =txt:# Cluster…
		SELECT 1       => +OK
		RESET          => +RESET
		HGETALL h      => [f v]
		CLIENT GETNAME => nil`)
}

func TestInfo(t *testing.T) {
	c := startOne(t, patterns(t, "p:*=p")).dial()
	c.talk("MSET k v p:k v => +OK \n MGET k p:k none => [v v nil]")
	info := c.do("INFO")
	for _, line := range []string{
		"redis_version:7.0.15", "redis_mode:standalone", "loading:0", "role:master", "maxmemory_policy:allkeys-lru",
		"connected_clients:1", "keyspace_hits:2", "keyspace_misses:1", "peercache_errors_unavailable:0",
	} {
		if !strings.Contains(info, "\r\n"+line+"\r\n") {
			t.Errorf("INFO lacks %s:\n%s", line, info)
		}
	}
	c.expect("one section", c.do("INFO", "REPLICATION"), "# Replication\r\nrole:master\r\nconnected_slaves:0\r\n")
}

func TestAuth(t *testing.T) {
	f := startOne(t, Options{Password: "secret"})
	f.dial().pipe(`
		SET k v                    => -NOAUTH Authentication required.
		PING                       => -NOAUTH …
		MULTI                      => -NOAUTH …
		HELLO 3                    => -NOAUTH …
		AUTH ""                    => -WRONGPASS …
		AUTH secrets               => -WRONGPASS …
		AUTH root secret           => -WRONGPASS …
		HELLO 3 AUTH default wrong => -WRONGPASS …
		GET k                      => -NOAUTH …
		AUTH secret                => +OK
		MGET k 1 2 3 4 5 6 7 8 9 0 => [nil …]
		RESET                      => +RESET
		GET k                      => -NOAUTH …
		HELLO 3 AUTH default secret => %[…]
		GET k                      => _`)
	if got := f.Stats().RefusedAuths; got != 4 {
		t.Errorf("%d refused AUTHs, want 4", got)
	}
}

// logged runs f with a server that logs all, and returns that log.
func logged(t *testing.T, o Options, use func(*front)) string {
	var log bytes.Buffer // the handler has a lock, and Close ends all writers
	o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	f := startOne(t, o)
	use(f)
	_ = f.Close()
	return log.String()
}

func TestWrongAuthAThousandTimes(t *testing.T) {
	log := logged(t, Options{Password: "secret", ClientTimeout: generous}, func(f *front) {
		f.dial().pipe(strings.Repeat("AUTH guess => -WRONGPASS …\n", 1000) + "AUTH secret => +OK")
		if got := f.Stats().RefusedAuths; got != 1000 {
			t.Errorf("%d refused AUTHs", got)
		}
	})
	if lines := strings.Count(log, "\n"); lines == 0 || lines > 50 {
		t.Errorf("the log has %d lines", lines)
	}
}

func TestLogHasNoKeyValueOrPassword(t *testing.T) {
	log := logged(t, Options{Password: "private", MaxCommand: 64 << 10}, func(f *front) {
		c := f.dial()
		c.talk(`
			AUTH private-guess => -WRONGPASS …
			AUTH private       => +OK
			private            => -ERR unknown command …
			LPUSH private private => -UNSUPPORTED unknown command …
			SET ` + strings.Repeat("private", 1000) + ` private  => -TOOLARGE …
			SET private ` + strings.Repeat("private", 10000) + ` => -TOOLARGE …`)
		c.send("*1\r\nprivate\r\n")
		c.expect("bad input", c.next(), "-ERR Protocol error…")
		c = f.dial()
		c.send("POST /private HTTP/1.1\r\n")
		c.expect("HTTP", c.next(), "closed")
	})
	if strings.Contains(log, "private") || strings.Count(log, "\n") != 6 {
		t.Errorf("the log is\n%s", log)
	}
}

func TestClientListHasFilters(t *testing.T) {
	startOne(t, Options{}).dial().talk(`
		CLIENT LIST               => id=1 … cmd=client|list …
		CLIENT LIST ID 999        =>
		CLIENT LIST ID 999 1      => id=1 …
		CLIENT LIST ID 1 x        => -ERR Invalid client ID
		CLIENT LIST ID            => -ERR syntax error
		CLIENT LIST TYPE normal   => id=1 …
		CLIENT LIST TYPE pubsub   =>
		CLIENT LIST TYPE replica  =>
		CLIENT LIST TYPE x        => -ERR Unknown client type 'x'
		CLIENT LIST TYPE normal x => -ERR syntax error
		CLIENT NO-EVICT x         => -ERR syntax error
		HELLO 3                   => %[…]
		SUBSCRIBE x               => >[subscribe x :1]
		CLIENT LIST TYPE pubsub   => =txt:id=1 … flags=P db=0 sub=1 psub=0 …
		CLIENT LIST TYPE normal   => =txt:`)
}
