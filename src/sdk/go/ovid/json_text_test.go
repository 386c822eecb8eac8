package ovid

import (
	"encoding/json"
	"math/rand"
	"strings"
	"testing"
	"unicode/utf8"
)

// expectAsStandard compares each function with encoding/json, and returns whether the text is JSON.
func expectAsStandard(t *testing.T, text string) bool {
	t.Helper()
	isValid := json.Valid([]byte(text))
	if isJSON(text) != isValid {
		t.Fatalf("isJSON(%.200q) is %v", text, !isValid)
	}
	if raw := strings.TrimSpace(text); isValid && raw[0] == '"' {
		if got, want := unquoted(raw), unquotedUnicode(raw); got != want {
			t.Fatalf("unquoted(%q) is %q, not %q", raw, got, want)
		}
	}
	var got, want encoder
	rep := &reply{ID: 7, effects: effects{State: text, Deletes: len(text)%2 == 0}}
	if succeed(t, got.message(rep), want.marshal(rep)); got.String() != want.String() {
		t.Fatalf("the reply is %.200q, not %.200q", got.String(), want.String())
	}
	return isValid
}

func TestJSONTextIsTreatedAsEncodingJSONDoes(t *testing.T) {
	parts := strings.Split(`[ ] { } , : " " "a" "a": 0 1 9 - + . e E true false null nul t \ \\ \" `+
		`\/ \n \b \f \x \u \u00e9 \ud83d \udc1d \u12 \u00g0 < é`, " ")
	parts = append(parts, " ", "\t", "\n", "\r", "\b", "\f", "\x00", "\x7f", "\xff", "\xe2", "\u2027",
		"\u2028", "\u2029", string(utf8.RuneError))
	frames := []string{`@`, `"@"`, `[@]`, `{@}`, `{"a":@}`, `[1,@,{"b":[]}]`, ` -1@ `, `{"a"@1}`}
	random, valid := rand.New(rand.NewSource(1)), 0
	for i := 0; i < 100_000; i++ {
		text := ""
		for count := random.Intn(5); count > 0; count-- {
			text += parts[random.Intn(len(parts))]
		}
		if expectAsStandard(t, strings.Replace(frames[i%len(frames)], "@", text, 1)) {
			valid++
		}
	}
	if valid < 10_000 {
		t.Errorf("only %d texts were JSON", valid)
	}
	for _, text := range []string{"1.5e-3", "-0.0E+10", "1.e3", "1e+", "-e1", "01", "-.5", "1.5.1"} {
		expectAsStandard(t, text)
	}
	for _, depth := range []int{nestingMax, nestingMax + 1} {
		expectAsStandard(t, strings.Repeat("[", depth)+strings.Repeat("]", depth))
	}
}
