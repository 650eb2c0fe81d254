package keyop

import (
	"bytes"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// Redis computes INCRBYFLOAT with C's long double, whose amd64 format these constants describe. With a float64,
// 0.1 plus 0.2 would not give 0.3.
const (
	longBits               = 64
	minLongExp, maxLongExp = -16444, 16384 // the range of exponents, as big.Float.MantExp returns them
	maxLongText            = 5*1024 - 1
	longDecimals           = 17
)

var errNotFloat = resp.Error("ERR value is not a valid float")

// strtod parses all of b like C's strtod, but rejects NaN. outOfRange reports that the number was rounded to an
// infinity or to 0.
func strtod(b []byte) (f float64, outOfRange, ok bool) {
	s, exponent := string(b), "eE"
	if strings.ContainsAny(s, "xX") {
		if exponent = "pP"; !strings.ContainsAny(s, exponent) {
			s += "p0"
		}
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) || math.IsNaN(f) || strings.Contains(s, "_") {
		return 0, false, false
	}
	if i := strings.IndexAny(s, exponent); i >= 0 {
		s = s[:i]
	}
	return f, err != nil || f == 0 && strings.Trim(s, "+-.0xX") != "", true
}

func parseScore(b []byte) (float64, bool) {
	f, outOfRange, ok := strtod(b)
	return f, ok && !outOfRange
}

// formatScore formats a sorted set's score like C's %.17g, as Redis 7.0 does.
func formatScore(score float64) []byte {
	switch {
	case math.IsInf(score, 1):
		return []byte("inf")
	case math.IsInf(score, -1):
		return []byte("-inf")
	}
	return strconv.AppendFloat(nil, score, 'g', 17, 64)
}

func double(score float64) resp.Reply {
	return resp.Reply{Type: resp.TypeDouble, Bytes: formatScore(score)}
}

// parseLong parses a number with the precision and range of C's long double. It returns nil if b is no such number.
func parseLong(b []byte) *big.Float {
	if len(b) > maxLongText {
		return nil
	}
	short, outOfRange, ok := strtod(b)
	switch {
	case !ok:
		return nil
	case !outOfRange && (short == 0 || math.IsInf(short, 0)):
		return big.NewFloat(short)
	}
	f, _, err := big.ParseFloat(string(b), 0, longBits, big.ToNearestEven)
	if err != nil || f.IsInf() || f.Sign() == 0 || f.MantExp(nil) < minLongExp || f.MantExp(nil) > maxLongExp {
		return nil
	}
	return f
}

// addLongs returns a sum as Redis prints it: without an exponent, and without zeros at its end.
func addLongs(a, b *big.Float) resp.Reply {
	errInfinite := resp.Error("ERR increment would produce NaN or Infinity")
	if a.IsInf() || b.IsInf() {
		return errInfinite
	}
	total := new(big.Float).SetPrec(longBits).Add(a, b)
	switch exp := total.MantExp(nil); {
	case exp > maxLongExp:
		return errInfinite
	case exp < -4*longDecimals: // the sum rounds to 0, and formatting all its digits would be slow
		total.SetInt64(0)
	}
	text := bytes.TrimSuffix(bytes.TrimRight(total.Append(nil, 'f', longDecimals), "0"), []byte("."))
	if string(text) == "-0" {
		text = text[1:]
	}
	return resp.Bulk(text)
}

func incrByFloat(r *Record, increment []byte) resp.Reply {
	return onString(r, func(text []byte) resp.Reply {
		old, by := new(big.Float), parseLong(increment)
		if r.Exists {
			old = parseLong(text)
		}
		if old == nil || by == nil {
			return errNotFloat
		}
		total := addLongs(old, by)
		if failed(total) {
			return total
		}
		return r.write(total.Bytes, total)
	})
}

func parseHIncrByFloat(args [][]byte) (Op, resp.Reply) {
	by := parseLong(args[3])
	if by == nil {
		return Op{}, errNotFloat
	}
	if by.IsInf() {
		return Op{}, resp.Error("ERR value is NaN or Infinity")
	}
	return onMembers(kindHash, func(d *draft, args [][]byte) resp.Reply {
		field, old := d.find(args[0]), new(big.Float)
		if field.present {
			if old = parseLong(field.value); old == nil {
				return resp.Error("ERR hash value is not a float")
			}
		}
		total := addLongs(old, by)
		if failed(total) {
			return total
		}
		d.put(field, total.Bytes)
		return d.save(total)
	})(args)
}
