// Package connection carries requests to one broker: through a proxy, with TLS and SASL, and with
// a debug log. Its errors say what to change, such as "this listener probably needs TLS".
//
// If a write gets no response, the error also says whether the request may have reached the broker. In that case the
// write may have happened. Broker.Read and Broker.Write describe the errors.
//
// Read broker.go (requests) first, then pool.go (reusing connections), health.go (finding silent brokers),
// dial.go (how a connection is opened) and conn.go (the protocol).
package connection
