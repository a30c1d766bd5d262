// Package bootstrap parses the addresses of a cluster, for the flag, the cluster block and a properties file alike.
package bootstrap

import (
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
)

// entry matches HOST:PORT after an optional scheme. Kafka's tools accept any listener's name there, and ignore it.
var entry = regexp.MustCompile(`^(?:([\w.+-]+)://)?([\w.%:\[\]-]+)$`)

// secureScheme matches the schemes whose author expects encryption, such as SASL_SSL.
var secureScheme = regexp.MustCompile(`(?i)ssl|tls|https`)

// List is a parsed list of addresses.
type List struct {
	// Entries has the addresses with their schemes. Addresses has the same as HOST:PORT.
	Entries, Addresses []string
	// NeedsTLS is true if a scheme asks for TLS. A scheme turns nothing on or off, so the caller must check that.
	NeedsTLS bool
}

// Error is the error for an invalid entry. Its text omits the entry, which can have a password.
type Error struct {
	// Position counts from 1.
	Position int
	Entry    string
}

func (e *Error) Error() string {
	text := fmt.Sprintf("address %d is not HOST:PORT", e.Position)
	if e.HasCredentials() {
		text += "; credentials go into a sasl block"
	}
	return text
}

// HasCredentials reports whether the entry looks like USER:PASSWORD@HOST.
func (e *Error) HasCredentials() bool { return strings.Contains(e.Entry, "@") }

// Parse reads texts in which commas or spaces separate the addresses, such as "PLAINTEXT://a:9092, [::1]:9092". The
// list can be empty. Any error is an *Error.
func Parse(texts ...string) (list List, _ error) {
	for i, text := range strings.Fields(strings.ReplaceAll(strings.Join(texts, " "), ",", " ")) {
		parts := entry.FindStringSubmatch(text)
		if parts == nil || !isHostAndPort(parts[2]) {
			return List{}, &Error{Position: i + 1, Entry: text}
		}
		list.Entries, list.Addresses = append(list.Entries, text), append(list.Addresses, parts[2])
		list.NeedsTLS = list.NeedsTLS || secureScheme.MatchString(parts[1])
	}
	return list, nil
}

func isHostAndPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && host != "" && portErr == nil && number != 0
}

// IsLoopback reports whether the host of an address HOST:PORT is this machine, without looking up any name.
func IsLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
