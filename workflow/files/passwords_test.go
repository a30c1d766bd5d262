package files

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/given"
)

func passwordFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "passwords.json")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestAPasswordIsTakenAsItIs(t *testing.T) {
	lookUp := Passwords(passwordFile(t, `{"a.1": " pä\u00df #1 ", "b.1": 5, "c.1": "x", "c.1": "y"}`))
	password, err := lookUp("a.1")
	require.NoError(t, err, "the faults of other keys do not matter")
	assert.Equal(t, " päß #1 ", password)
}

func TestADoubtfulPasswordIsMissingAndIsNotRepeated(t *testing.T) {
	for text, why := range map[string]string{
		"":                                   "the file is empty",
		`a.1: secret`:                        "not a JSON object",
		`["secret"]`:                         "not a JSON object",
		`{"a.1": "secret"`:                   "not a JSON object",
		`{"a.1": "secret"} {}`:               "not a JSON object",
		`{"a.2": "secret"}`:                  "lacks it",
		`{"A.1": "secret"}`:                  "lacks it",
		`{"a.1": "secret", "a.1": "secret"}`: "as entries 1 and 2",
		`{"a.1": ["secret"]}`:                "not a string",
		"{\"a.1\": \"secret\xff\"}":          "not a string in UTF-8",
		`{"a.1": "secret\ud800"}`:            "not a string in UTF-8",
		`{"a.1": null}`:                      "empty",
		`{"a.1": "secret\bar"}`:              "invisible character",
		"\xff\xfe{\x00\x00\xd8}\x00":         "invalid UTF-16",
		`{"a.1": ""}`:                        "empty",
		`{"a.1": "secret\n"}`:                "line break",
	} {
		t.Run(text, func(t *testing.T) {
			password, err := Passwords(passwordFile(t, text))("a.1")
			require.ErrorContains(t, err, why)
			assert.NotContains(t, err.Error(), "secret")
			assert.Empty(t, password)
		})
	}
}

func TestPasswordsInPlaceOfAFileNameAreNotRepeated(t *testing.T) {
	_, err := Passwords(`{"a.1": "secret"}`)("a.1")
	assert.EqualError(t, err, "the file cannot be read")
}

func TestTheFileOfPasswordsIsReadOnce(t *testing.T) {
	name := passwordFile(t, `{"a.1": "x", "b.1": "y"}`)
	lookUp := Passwords(name)
	_, err := lookUp("a.1")
	require.NoError(t, err)
	require.NoError(t, os.Remove(name))
	_, err = lookUp("b.1")
	assert.NoError(t, err)
}

func TestOnlyALowerVersionOfTheSameUserSpoilsAPassword(t *testing.T) {
	lookUp := Passwords(passwordFile(t,
		`{"a.1": "secret", "a.2": "new", "a.10": "secre\u0074", "a.1.2": "secret", "b.2": "secret"}`))
	password, err := lookUp("a.10")
	require.ErrorContains(t, err, `"a.1"`)
	assert.NotContains(t, err.Error(), "secret")
	assert.Empty(t, password)
	for _, key := range []string{"a.1", "a.2", "a.1.2", "b.2"} {
		_, err := lookUp(key)
		assert.NoError(t, err, key)
	}
}

func TestAPasswordIsTheSameInEachEncoding(t *testing.T) {
	for name := range given.Encodings {
		password, err := Passwords(passwordFile(t, given.Encoded(name, `{"a.1": "µ²😀"}`)))("a.1")
		require.NoError(t, err, name)
		assert.Equal(t, "µ²😀", password, name)
	}
}

func TestAFileOfPasswordsHasALimit(t *testing.T) {
	name := passwordFile(t, `{"a.1": "secret"}`)
	require.NoError(t, os.Truncate(name, maxPasswordFile+1))
	_, err := Passwords(name)("a.1")
	assert.ErrorContains(t, err, "too large")
}
