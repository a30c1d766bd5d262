// Package connection opens connections to brokers: through a proxy, with TLS and SASL, and with a
// debug log. Its errors say what to change, such as "this listener needs TLS".
//
// Read dial.go first.
package connection
