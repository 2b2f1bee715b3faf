package api

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ParseCPU parses an amount of CPU, such as "2", "0.5" or "500m". It returns thousandths of a core.
func ParseCPU(s string) (int64, error) {
	digits, milli := strings.CutSuffix(s, "m")
	n, ok := parseDigits(digits)
	switch {
	case !ok && looksFractional(digits):
		if thousandths, whole := exact(digits, 1000); whole && !milli {
			return thousandths, nil
		}
		return 0, fmt.Errorf("%q is not a whole number of thousandths of a core; write it as in 0.5 or 500m", s)
	case !ok:
		return 0, fmt.Errorf("%q is not an amount of cpu; write cores or thousandths of a core, as in 2 or 500m", s)
	case milli:
		return n, nil
	case n > math.MaxInt64/1000:
		return 0, fmt.Errorf("%q is too large", s)
	}
	return n * 1000, nil
}

// FormatCPU formats thousandths of a core for ParseCPU.
func FormatCPU(milli int64) string {
	if milli%1000 == 0 {
		return strconv.FormatInt(milli/1000, 10)
	}
	return strconv.FormatInt(milli, 10) + "m"
}

type unit struct {
	name string
	size int64
}

// byteUnits is sorted by descending size.
var byteUnits = []unit{
	{"Ti", 1 << 40}, {"T", 1e12}, {"Gi", 1 << 30}, {"G", 1e9},
	{"Mi", 1 << 20}, {"M", 1e6}, {"Ki", 1 << 10}, {"k", 1e3}, {"", 1},
}

// otherByteUnits are read but never written. Those in lower case mean what they mean to Docker.
var otherByteUnits = []unit{
	{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10},
	{"TB", 1e12}, {"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3},
	{"tb", 1 << 40}, {"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10},
	{"t", 1 << 40}, {"g", 1 << 30}, {"m", 1 << 20},
}

var readByteUnits = slices.Concat(otherByteUnits, byteUnits)

// ParseBytes parses a size, such as "64Mi", "1G" or "4096". It returns bytes. As in Docker, "512m"
// and "1g" mean "512Mi" and "1Gi".
func ParseBytes(s string) (int64, error) {
	for _, u := range readByteUnits {
		digits, found := strings.CutSuffix(s, u.name)
		if !found {
			continue
		}
		n, ok := parseDigits(digits)
		if !ok {
			break
		}
		if n > math.MaxInt64/u.size {
			return 0, fmt.Errorf("%q is too large", s)
		}
		return n * u.size, nil
	}
	for _, u := range readByteUnits {
		if digits, found := strings.CutSuffix(s, u.name); found && looksFractional(digits) {
			return 0, fraction(s, digits, u, "a whole number in a smaller unit, as in 1536Mi for 1.5Gi", FormatBytes)
		}
	}
	return 0, fmt.Errorf("%q is not a size; write a number with Ki, Mi, Gi, Ti, k, M, G or T, as in 64Mi", s)
}

// FormatBytes formats a size exactly, in the unit that needs the fewest digits.
func FormatBytes(n int64) string {
	if n == 0 {
		return "0"
	}
	best, fewest := "", int64(math.MaxInt64)
	for _, u := range byteUnits {
		if n%u.size == 0 && n/u.size < fewest {
			best, fewest = u.name, n/u.size
		}
	}
	return strconv.FormatInt(fewest, 10) + best
}

// FormatBytesRounded formats a number of bytes with two digits, in binary units.
func FormatBytesRounded(n int64) string {
	const units = "KMGTPE"
	if n < 1024 {
		return strconv.FormatInt(n, 10)
	}
	value, unit := float64(n)/1024, 0
	for value >= 1000 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	if value < 10 {
		return fmt.Sprintf("%.1f%ci", value, units[unit])
	}
	return fmt.Sprintf("%.0f%ci", value, units[unit])
}

// durationUnits is sorted by descending size.
var durationUnits = []unit{
	{"h", int64(time.Hour)}, {"m", int64(time.Minute)}, {"s", int64(time.Second)},
	{"ms", int64(time.Millisecond)}, {"us", int64(time.Microsecond)}, {"ns", 1},
}

// ParseDuration parses a duration of whole numbers with units, such as "10s" or "1h30m".
func ParseDuration(s string) (time.Duration, error) {
	if _, bare := parseDigits(s); bare {
		return 0, fmt.Errorf("%q has no unit; write h, m, s or ms after the number, as in %ss", s, s)
	}
	var total int64
	for rest := s; rest != "" || s == ""; {
		digits := rest[:digitCount(rest)]
		rest = rest[len(digits):]
		name := rest[:letterCount(rest)]
		rest = rest[len(name):]
		n, ok := parseDigits(digits)
		size := durationUnit(name)
		if !ok || size == 0 {
			return 0, fmt.Errorf("%q is not a duration; write whole numbers with h, m, s or ms, as in 10s or 1h30m", s)
		}
		if n > (math.MaxInt64-total)/size {
			return 0, fmt.Errorf("%q is too long", s)
		}
		total += n * size
	}
	return time.Duration(total), nil
}

// FormatDuration formats a duration exactly, as one number in the largest unit that divides it.
func FormatDuration(d time.Duration) string {
	if d == 0 {
		return "0s"
	}
	for _, u := range durationUnits {
		if int64(d)%u.size == 0 {
			return strconv.FormatInt(int64(d)/u.size, 10) + u.name
		}
	}
	panic("unreachable: every duration is a number of nanoseconds")
}

func durationUnit(name string) int64 {
	for _, u := range durationUnits {
		if u.name == name {
			return u.size
		}
	}
	return 0
}

// parseDigits parses a plain decimal number without a sign.
func parseDigits(s string) (int64, bool) {
	if s == "" || digitCount(s) != len(s) {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil
}

func looksFractional(s string) bool {
	whole, part, dot := strings.Cut(s, ".")
	return dot && digitCount(whole) == len(whole) && digitCount(part) == len(part) && whole+part != ""
}

// fraction returns the error for a number with a fraction. It says how to write the same amount
// without one, or otherwise which form to use.
func fraction(s, digits string, u unit, otherwise string, format func(int64) string) error {
	if n, ok := exact(digits, u.size); ok {
		otherwise = format(n)
	}
	return fmt.Errorf("%q is a fraction; write %s", s, otherwise)
}

// exact multiplies a decimal fraction by a size. It returns false if the product is not a whole
// number.
func exact(digits string, size int64) (int64, bool) {
	r, ok := new(big.Rat).SetString("0" + digits)
	if !ok {
		return 0, false
	}
	r.Mul(r, new(big.Rat).SetInt64(size))
	return r.Num().Int64(), r.IsInt() && r.Num().IsInt64()
}

func digitCount(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }

func letterCount(s string) int {
	return len(s) - len(strings.TrimLeft(s, "abcdefghijklmnopqrstuvwxyz"))
}
