package redisfront

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// These replies are shared by all connections, and must not be modified.
var (
	replyOK     = resp.Status("OK")
	replyQueued = resp.Status("QUEUED")
	errSyntax   = resp.Error("ERR syntax error")
	errInteger  = resp.Error("ERR value is not an integer or out of range")
	errNoAuth   = resp.Error("NOAUTH Authentication required.")
)

func errorf(format string, args ...any) resp.Reply { return resp.Error(fmt.Sprintf(format, args...)) }

func failed(r resp.Reply) bool { return r.Type == resp.TypeError }

func text(s string) resp.Reply { return resp.Bulk([]byte(s)) }

// maxQuoted is how many bytes of a command an error repeats to its client, as in Redis.
const maxQuoted = 128

// quote shortens an argument for an error message as Redis does: to maxQuoted bytes, and up to its first zero byte.
func quote(arg []byte) []byte {
	arg, _, _ = bytes.Cut(arg[:min(len(arg), maxQuoted)], []byte{0})
	return arg
}

// failure counts an error of the cluster, and converts it to an error reply.
//
// The reply begins with a code that Redis does not use, because clients act on Redis's codes: phpredis turns ERR
// into false, which looks like a miss, and go-redis resends a whole pipeline after TRYAGAIN.
func (s *Server) failure(err error) resp.Reply {
	why, code := causeOther, "FAILED"
	switch {
	case errors.Is(err, keyspace.ErrNoMemory):
		return s.noMemory()
	case errors.Is(err, cluster.ErrMaybeDeleted):
		s.count(causeMaybeDeleted)
		return resp.Error("MAYBEDELETED maybe deleted: nothing was stored, because a recent deletion of the key cannot be ruled out")
	case errors.Is(err, cluster.ErrDeleted):
		s.count(causeDeleted)
		return resp.Error("DELETED nothing was stored, because the key was deleted or a tag invalidated within the keep-deleted time of its pattern")
	case errors.Is(err, keyspace.ErrConflict):
		why, code = causeConflict, "CONFLICT"
	case errors.Is(err, cluster.ErrTooLarge), errors.Is(err, pubsub.ErrTooMany):
		why, code = causeTooLarge, "TOOLARGE"
	case errors.Is(err, cluster.ErrOverloaded):
		why, code = causeOverloaded, "OVERLOADED"
	case errors.As(err, new(*cluster.PartialError)):
		why, code = causeUnconfirmed, "UNCONFIRMED"
	case errors.Is(err, cluster.ErrUnavailable), errors.Is(err, cluster.ErrClosed), errors.Is(err, context.DeadlineExceeded):
		if why, code = causeUnavailable, "UNAVAILABLE"; errors.Is(err, cluster.ErrClosed) && !s.closing.Load() {
			s.stopReading()
		}
	}
	s.count(why)
	s.log.Warn("redisfront: a command has failed: "+causeNames[why], "err", err)
	return resp.Error(code + " " + err.Error())
}

// done returns OK, or the reply for an error of the cluster.
func (s *Server) done(err error) resp.Reply {
	if err != nil {
		return s.failure(err)
	}
	return replyOK
}

func (s *Server) tooLarge(limit string) resp.Reply {
	s.count(causeTooLarge)
	s.log.Warn("redisfront: a command has failed: too_large", "limit", limit)
	return resp.Error("TOOLARGE " + limit)
}

func (s *Server) noMemory() resp.Reply {
	s.count(causeMemory)
	s.log.Warn("redisfront: a command has failed: memory", "limit", s.o.MaxBuffers)
	return errorf("OOM the buffers are full: all connections may hold %d bytes, and each one half of that", s.o.MaxBuffers)
}

// notServed returns the error for a Redis command that peercache does not support. The text includes
// "unknown command", because some clients look for these words.
func (s *Server) notServed(name, why string) resp.Reply {
	s.count(causeUnsupported)
	s.log.Info("redisfront: a client has sent a command that is not served", "command", name)
	code := "UNSUPPORTED"
	if isProbe(strings.ToLower(name)) {
		code = "ERR"
	}
	return errorf("%s unknown command '%s': peercache does not serve %s", code, name, why)
}

// unknown returns Redis's error for an unknown command. A mistyped command may be a secret, so it is not logged.
func (s *Server) unknown(args [][]byte) resp.Reply {
	s.count(causeUnsupported)
	var first strings.Builder
	for _, arg := range args[1:] {
		if first.Len() >= maxQuoted {
			break
		}
		fmt.Fprintf(&first, "'%s' ", quote(arg[:min(len(arg), maxQuoted-first.Len())]))
	}
	return errorf("ERR unknown command '%s', with args beginning with: %s", quote(args[0]), &first)
}
