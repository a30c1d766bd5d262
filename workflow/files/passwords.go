package files

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"sync"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// maxPasswordFile is the most that Passwords reads, in bytes.
const maxPasswordFile = 64 << 20

// Passwords returns a function that looks up a key in a JSON object such as {"shipping.2": "…"}. The function reads the
// file once, at its first call, so the file can be a pipe. name is "" if there is no file.
//
// An error completes the sentence "The file needs the key, but …". It repeats neither the content nor the name of the
// file, because somebody may have put the passwords in place of the name.
func Passwords(name string) func(key string) (string, error) {
	read := sync.OnceValues(func() (map[string][]jsontext.Value, error) { return readPasswords(name) })
	return func(key string) (password string, err error) {
		values, err := read()
		switch {
		case err != nil:
			return "", err
		case len(values[key]) == 0:
			return "", errors.New("the file lacks it")
		case len(values[key]) > 1:
			return "", errors.New("the file has it more than once")
		case jsonv2.Unmarshal(values[key][0], &password) != nil:
			return "", errors.New("its value is not a string in UTF-8")
		case password == "" || strings.ContainsAny(password, "\r\n"):
			return "", errors.New("its value is empty, or has a line break")
		}
		return password, nil
	}
}

// readPasswords returns all values of each key, so that one invalid password does not spoil the others.
func readPasswords(name string) (map[string][]jsontext.Value, error) {
	if name == "" {
		return nil, errors.New("this run lacks that flag")
	}
	unreadable, invalid := errors.New("the file cannot be read"), errors.New("the file is not a JSON object")
	file, err := os.Open(name)
	if err != nil {
		return nil, unreadable
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxPasswordFile))
	if err != nil {
		return nil, unreadable
	}
	if len(bytes.TrimSpace(text)) == 0 { // CI writes such a file for a secret that it does not have.
		return nil, errors.New("the file is empty")
	}
	lenient := []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}
	if object := jsontext.Value(text); !object.IsValid(lenient...) || object.Kind() != '{' {
		return nil, invalid
	}
	values := map[string][]jsontext.Value{}
	decoder := jsontext.NewDecoder(bytes.NewReader(text), lenient...)
	_, _ = decoder.ReadToken() // The text is valid, so no read fails.
	for decoder.PeekKind() == '"' {
		token, _ := decoder.ReadToken()
		key := token.String()
		value, _ := decoder.ReadValue()
		values[key] = append(values[key], value.Clone())
	}
	return values, nil
}
