package ovid

// This file has the types of the standard library whose own JSON would change them.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
)

// exact encodes a value of a type that marshals itself.
func (e *encoder) exact(v reflect.Value) error {
	isStored := e.form == storedForm
	switch value := v.Interface().(type) {
	case time.Time:
		if e.form != formerForm {
			return e.time(value)
		}
	case big.Float:
		if isStored {
			return e.marshal(floatText(&value))
		}
	case json.Number:
		if isStored && value == "" {
			return e.marshal(nil)
		}
	case json.RawMessage:
		if isStored && len(value) == 0 {
			return errors.New(": an empty json.RawMessage would come back as null")
		} else if isStored && isJSON(string(value)) && utf8.Valid(value) {
			e.Write(bytes.TrimSpace(value))
			return nil
		}
	}
	start := e.Len()
	if err := e.custom(v); err != nil {
		return err
	}
	// Ovid takes no JSON with a number that overflows a float64.
	if first := e.Bytes()[start]; first == '-' || '0' <= first && first <= '9' {
		number := string(e.Bytes()[start:])
		if _, err := strconv.ParseFloat(number, 64); err != nil {
			takesString := v.Type() == typeOf[json.Number]() || v.Type() == typeOf[big.Int]()
			if e.form == clientForm || !takesString {
				return fmt.Errorf(": the number %.20s... is beyond 1.8e308; use a string", number)
			}
			e.Truncate(start)
			return e.marshal(number)
		}
	}
	return nil
}

// decodeExact decodes a value of a type that unmarshals itself.
func (c *codec) decodeExact(raw string, v reflect.Value) (err error) {
	isString := raw[0] == '"'
	switch target := v.Addr().Interface().(type) {
	case *time.Time:
		if isString {
			*target, err = parseTime(unquoted(raw))
		}
		if errors.As(err, new(*time.ParseError)) || !isString && raw != "null" {
			return fmt.Errorf("expected %s, not %.100s", c.expectation(), raw)
		}
		return err
	case *big.Float:
		if isString {
			err = parseFloat(unquoted(raw), target)
		} else {
			err = json.Unmarshal([]byte(raw), target)
		}
	case *big.Int:
		err = target.UnmarshalJSON([]byte(strings.Trim(raw, `"`)))
	case json.Unmarshaler: // encoding/json would check the text again.
		err = target.UnmarshalJSON([]byte(raw))
	default:
		err = json.Unmarshal([]byte(raw), target)
	}
	if err != nil {
		return fmt.Errorf("%.100s is not a valid %v: %.200s", raw, c.Type, err)
	}
	return nil
}

// A stored time has its location in brackets, as in RFC 9557. The name of a time.FixedZone has
// this prefix, because it may also be the name of a zone with summer time.
const fixedZonePrefix = "fixed="

func (e *encoder) time(t time.Time) error {
	name, written := "", t
	if e.form == storedForm {
		name = locationName(t)
	}
	if name != "" && e.isIdentity {
		return fmt.Errorf(": the time %v has a location, which the arguments of a timer or a task "+
			"cannot keep; pass its UTC(), and keep the time itself in a field", t)
	}
	_, offset := t.Zone()
	if offset%60 != 0 { // RFC 3339 would cut the offset, and so move the time.
		written = t.UTC()
	}
	text := written.Format(time.RFC3339Nano)
	if name != "" {
		text += "[" + name + "]"
	}
	back, err := parseTime(text)
	_, offsetBack := back.Zone()
	switch {
	case err != nil:
		return fmt.Errorf(": the time %v cannot be read back: %w", t, err)
	case !back.Equal(t) || e.form == storedForm && offsetBack != offset || !utf8.ValidString(name):
		return fmt.Errorf(": the time %v would come back as %v; use a location of "+
			"time.LoadLocation, or an offset of whole minutes", t, back)
	}
	return e.marshal(text)
}

// locationName returns what a time needs besides its offset. time.Local differs between processes,
// so a time keeps only its offset there.
func locationName(t time.Time) string {
	name := t.Location().String()
	abbreviation, offset := t.Zone()
	if t.Location() == time.Local || name == "" || name == "UTC" && offset == 0 {
		return ""
	}
	if start, end := t.ZoneBounds(); start.IsZero() && end.IsZero() && name == abbreviation {
		return fixedZonePrefix + name
	}
	return name
}

var (
	zoneName  = regexp.MustCompile(`^[\w+-]+(/[\w+-]+)*$`)
	locations sync.Map // by name, because time.LoadLocation reads a file each time
)

func parseTime(text string) (time.Time, error) {
	name := ""
	if strings.HasSuffix(text, "]") {
		text, name, _ = strings.Cut(text[:len(text)-1], "[")
	}
	t, err := time.ParseInLocation(time.RFC3339, text, time.UTC)
	if err != nil || name == "" {
		return t, err
	}
	if _, offset := t.Zone(); strings.HasPrefix(name, fixedZonePrefix) {
		return t.In(time.FixedZone(name[len(fixedZonePrefix):], offset)), nil
	}
	location, ok := locations.Load(name)
	if !ok {
		if !zoneName.MatchString(name) {
			return t, fmt.Errorf("invalid time zone %.100q", name)
		}
		if location, err = time.LoadLocation(name); err != nil {
			return t, fmt.Errorf(`unknown time zone %.100q; if this machine lacks it, import `+
				`_ "time/tzdata"`, name)
		}
		location, _ = locations.LoadOrStore(name, location)
	}
	return t.In(location.(*time.Location)), nil
}

// lostLocation compares a value that marshals itself with what it has read back. It returns an
// error if a time in its exported fields has lost its location.
func lostLocation(v, back reflect.Value, depth int) error {
	switch timeType := typeOf[time.Time](); {
	case depth > pathDepthMax || !v.IsValid() || !back.IsValid() || !v.CanInterface():
	case v.Kind() == reflect.Pointer:
		return lostLocation(v.Elem(), back.Elem(), depth+1)
	case v.Kind() == reflect.Struct && v.CanConvert(timeType):
		name := locationName(v.Convert(timeType).Interface().(time.Time))
		if name != "" && name != locationName(back.Convert(timeType).Interface().(time.Time)) {
			return fmt.Errorf(": the type's own JSON loses the location %s; use a plain time.Time, "+
				"or UTC", strings.TrimPrefix(name, fixedZonePrefix))
		}
	case v.Kind() == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if err := lostLocation(v.Field(i), back.Field(i), depth+1); err != nil {
				return within("."+v.Type().Field(i).Name, depth, err)
			}
		}
	}
	return nil
}

// A stored big.Float has its precision and its rounding mode after its digits.
const floatSuffix = "[prec=%d,mode=%d]"

func floatText(f *big.Float) string {
	suffix := fmt.Sprintf(floatSuffix, f.Prec(), f.Mode())
	text, back := f.Text('g', -1)+suffix, new(big.Float)
	if parseFloat(text, back) != nil || back.Cmp(f) != 0 {
		return f.Text('p', 0) + suffix // Hexadecimal digits are always exact.
	}
	return text
}

func parseFloat(text string, f *big.Float) error {
	digits, _, isStored := strings.Cut(text, "[")
	if isStored {
		var precision uint32
		var mode big.RoundingMode
		_, err := fmt.Sscanf(text[len(digits):], floatSuffix, &precision, &mode)
		if err != nil || mode > big.ToPositiveInf || precision > 8*jsonBytesMax {
			return errors.New("invalid precision or mode")
		}
		_, _, err = f.SetPrec(uint(precision)).Parse(digits, 0)
		f.SetPrec(uint(precision)).SetMode(mode)
		return err
	}
	// The default precision of 64 bits is enough for so many digits, and each further one needs 4.
	const digitsMax = 18
	if err := f.UnmarshalText([]byte(text)); err != nil || len(text) <= digitsMax {
		return err
	}
	wide, _, err := big.ParseFloat(text, 0, uint(4*len(text)), big.ToNearestEven)
	if err == nil && wide.Text('g', -1) != f.Text('g', -1) {
		f.Copy(wide)
	}
	return err
}
