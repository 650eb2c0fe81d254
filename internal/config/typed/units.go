package typed

import (
	"errors"
	"math/big"
	"regexp"
	"strings"
	"time"
)

var (
	// sizeForm matches a number and a unit. It allows an exponent, because Helm writes large numbers that way.
	sizeForm     = regexp.MustCompile(`^\+?([0-9.]+(?:e\+?[0-9]{1,2})?) *([a-z]*)$`)
	durationPart = regexp.MustCompile(`^([0-9]*\.?[0-9]+) *([a-zA-Z]*) *`)
)

// sizeUnits maps each unit of size to bytes. A single letter means a power of 1024, as in Docker, Java and systemd.
var sizeUnits = map[string]int64{
	"": 1, "b": 1, "bytes": 1,
	"k": 1 << 10, "ki": 1 << 10, "kib": 1 << 10, "kb": 1e3,
	"m": 1 << 20, "mi": 1 << 20, "mib": 1 << 20, "mb": 1e6,
	"g": 1 << 30, "gi": 1 << 30, "gib": 1 << 30, "gb": 1e9,
	"t": 1 << 40, "ti": 1 << 40, "tib": 1 << 40, "tb": 1e12,
}

// timeUnits are the names of each unit of time.
var timeUnits = map[time.Duration]string{
	time.Millisecond:   "ms msec millis millisecond milliseconds",
	time.Second:        "s sec secs second seconds",
	time.Minute:        "m min mins minute minutes",
	time.Hour:          "h hr hrs hour hours",
	24 * time.Hour:     "d day days",
	7 * 24 * time.Hour: "w week weeks",
}

const commaFault = "a comma may mean a fraction or thousands: "

// Size parses a number of bytes with a unit.
func Size(s string) (int64, error) {
	fault := ""
	if m := sizeForm.FindStringSubmatch(strings.ToLower(strings.ReplaceAll(s, "_", ""))); m != nil {
		n, ok := times(m[1], sizeUnits[m[2]])
		if ok && n > 0 {
			return n, nil
		}
		if sizeUnits[m[2]] == 0 {
			fault = "the unit is unknown: "
		}
	} else if strings.Contains(s, ",") {
		fault = commaFault
	}
	return 0, errors.New(fault + "want a number of bytes above zero, like 256MiB, 1.5Gi, 512m or 500MB")
}

// Duration parses what time.ParseDuration does, and also the likes of "30 S", "5min" and "7d". For
// anything else it returns 0 and the cause, which ends with a colon and a space.
func Duration(s string) (sum time.Duration, fault string) {
	if d, err := time.ParseDuration(s); err == nil {
		return d, ""
	}
	if strings.Contains(s, ",") {
		return 0, commaFault
	}
	for {
		m := durationPart.FindStringSubmatch(s)
		switch {
		case m == nil:
			return 0, "it is not a number with a unit: "
		case m[2] == "":
			return 0, "a number has no unit: "
		case m[2] == "M":
			return 0, "M may mean minutes or months: "
		}
		unit := timeUnit(strings.ToLower(m[2]))
		if unit == 0 {
			return 0, "the unit is unknown: "
		}
		n, ok := times(m[1], int64(unit))
		if sum += time.Duration(n); !ok || sum < 0 {
			return 0, "it is over 292 years: "
		}
		if s = s[len(m[0]):]; s == "" {
			return sum, ""
		}
	}
}

// timeUnit returns the unit of that name, or 0.
func timeUnit(name string) time.Duration {
	for unit, names := range timeUnits {
		if strings.Contains(" "+names+" ", " "+name+" ") {
			return unit
		}
	}
	return 0
}

// times multiplies a decimal number by a unit, and rounds down. It returns false for any other text,
// and for a product over 63 bits.
func times(number string, unit int64) (int64, bool) {
	r, ok := new(big.Rat).SetString(number)
	if !ok {
		return 0, false
	}
	r.Mul(r, big.NewRat(unit, 1))
	n := new(big.Int).Quo(r.Num(), r.Denom())
	return n.Int64(), n.IsInt64()
}
