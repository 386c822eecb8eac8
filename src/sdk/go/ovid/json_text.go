package ovid

// This file checks, quotes and unquotes JSON text exactly as encoding/json does, but several times
// as fast. Each step does all three to its whole state.

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

const (
	nestingMax = 10_000 // is that of encoding/json
	notJSON    = -1     // stands for the end of a malformed value
)

// unescaped has the byte for which a backslash and this letter stand, or 0.
var unescaped = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n',
	'r': '\r', 't': '\t'}

// escaped is the inverse, for the bytes that all versions of encoding/json escape in that way.
var escaped = [256]byte{'"': '"', '\\': '\\', '\n': 'n', '\r': 'r', '\t': 't'}

// isPlain says which bytes stand for themselves in a string.
var isPlain = func() (table [256]bool) {
	for b := range table {
		table[b] = b >= ' ' && b != '"' && b != '\\'
	}
	return table
}()

func isJSON(text string) bool {
	end := valueEnd(text, spaceEnd(text, 0), 0)
	return end != notJSON && spaceEnd(text, end) == len(text)
}

// byteAt returns 0 beyond the end. No JSON has that byte.
func byteAt(text string, at int) byte {
	if uint(at) < uint(len(text)) {
		return text[at]
	}
	return 0
}

func isSpace(b byte) bool { return b <= ' ' && (b == ' ' || b == '\t' || b == '\r' || b == '\n') }

func spaceEnd(text string, at int) int {
	for isSpace(byteAt(text, at)) {
		at++
	}
	return at
}

// valueEnd returns the index after the value that begins at this one, or notJSON.
func valueEnd(text string, at, depth int) int {
	switch byteAt(text, at) {
	case '"':
		return stringEnd(text, at)
	case '[':
		return containerEnd(text, at, depth+1, ']')
	case '{':
		return containerEnd(text, at, depth+1, '}')
	case 't':
		return literalEnd(text, at, "true")
	case 'f':
		return literalEnd(text, at, "false")
	case 'n':
		return literalEnd(text, at, "null")
	}
	return numberEnd(text, at)
}

func literalEnd(text string, at int, word string) int {
	if !strings.HasPrefix(text[at:], word) {
		return notJSON
	}
	return at + len(word)
}

func containerEnd(text string, at, depth int, bracket byte) int {
	if depth > nestingMax {
		return notJSON
	}
	if at = spaceEnd(text, at+1); byteAt(text, at) == bracket {
		return at + 1
	}
	for {
		if bracket == '}' {
			if byteAt(text, at) != '"' {
				return notJSON
			}
			if at = spaceEnd(text, stringEnd(text, at)); byteAt(text, at) != ':' {
				return notJSON
			}
			at = spaceEnd(text, at+1)
		}
		switch at = spaceEnd(text, valueEnd(text, at, depth)); byteAt(text, at) {
		case ',':
			at = spaceEnd(text, at+1)
		case bracket:
			return at + 1
		default:
			return notJSON
		}
	}
}

func stringEnd(text string, at int) int {
	for at++; at < len(text); at++ {
		switch b := text[at]; {
		case isPlain[b]:
		case b == '"':
			return at + 1
		case b < ' ':
			return notJSON
		case unescaped[byteAt(text, at+1)] != 0:
			at++
		case byteAt(text, at+1) != 'u' || at+6 > len(text) ||
			strings.TrimLeft(text[at+2:at+6], "0123456789abcdefABCDEF") != "":
			return notJSON
		}
	}
	return notJSON
}

func numberEnd(text string, at int) int {
	if byteAt(text, at) == '-' {
		at++
	}
	if byteAt(text, at) == '0' {
		at++
	} else {
		at = digitsEnd(text, at)
	}
	if byteAt(text, at) == '.' {
		at = digitsEnd(text, at+1)
	}
	if b := byteAt(text, at); b != 'e' && b != 'E' {
		return at
	}
	if b := byteAt(text, at+1); b == '+' || b == '-' {
		at++
	}
	return digitsEnd(text, at+1)
}

func digitsEnd(text string, at int) int {
	end := notJSON
	for ; byteAt(text, at)-'0' <= 9; at++ {
		end = at + 1
	}
	return end
}

// unquoted returns the content of a valid JSON string. It leaves what concerns Unicode to
// encoding/json.
func unquoted(raw string) string {
	content := raw[1 : len(raw)-1]
	if !utf8.ValidString(content) {
		return unquotedUnicode(raw)
	} else if strings.IndexByte(content, '\\') < 0 {
		return content
	}
	e := borrowEncoder()
	defer e.release()
	e.Grow(len(content))
	text := e.Bytes()
	for i := 0; i < len(content); i++ {
		b := content[i]
		if b == '\\' {
			i++
			if b = unescaped[content[i]]; b == 0 {
				return unquotedUnicode(raw)
			}
		}
		text = append(text, b)
	}
	return string(text)
}

func unquotedUnicode(raw string) (text string) {
	_ = json.Unmarshal([]byte(raw), &text) // The string is valid.
	return text
}

// quote writes valid UTF-8 as a JSON string. It leaves one that needs \u to encoding/json.
func (e *encoder) quote(text string) error {
	e.Grow(len(text) + len(text)/4 + len(`""`))
	quoted := append(e.Bytes()[e.Len():], '"')
	for i := 0; i < len(text); i++ {
		switch b := text[i]; {
		case escaped[b] != 0:
			quoted = append(quoted, '\\', escaped[b])
		case b < ' ', b == "\u2028"[0] && (text[i:i+3] == "\u2028" || text[i:i+3] == "\u2029"):
			return e.marshal(text)
		default:
			quoted = append(quoted, b)
		}
	}
	_, err := e.Write(append(quoted, '"'))
	return err
}
