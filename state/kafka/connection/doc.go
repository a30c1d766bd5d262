// Package connection carries requests to one broker: through a proxy, with TLS and SASL, and with
// a debug log. It decides whether a request was answered, refused or not answered. Its errors say
// what to change, such as "this listener needs TLS".
//
// Read broker.go (requests) first, then pool.go (reusing connections), health.go (finding silent brokers),
// dial.go (how a connection is opened) and conn.go (the protocol).
package connection
