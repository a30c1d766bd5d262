package kafka_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state/kafka"
	"ballast/state/kafka/connection"
)

// socks5 serves one connection as `ssh -D` does (RFC 1928). All hosts are this machine.
func socks5(client net.Conn, reached *sync.Map) {
	take := func(n byte) []byte {
		b := make([]byte, n)
		io.ReadFull(client, b)
		return b
	}
	take(take(2)[1])
	client.Write([]byte{5, 0})
	if isName := take(4)[3] == 3; isName {
		take(take(1)[0])
	} else {
		take(net.IPv4len)
	}
	address := fmt.Sprint("127.0.0.1:", binary.BigEndian.Uint16(take(2)))
	broker, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer broker.Close()
	reached.Store(address, true)
	client.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	go io.Copy(client, broker)
	io.Copy(broker, client)
}

func TestEveryBrokerIsReachedThroughTheProxy(t *testing.T) {
	addrs, config := secure(t, connection.Plain)
	config.ServerName = "127.0.0.1"
	var reached sync.Map
	t.Setenv("NO_PROXY", "other.invalid")
	t.Setenv("ALL_PROXY", "socks5://"+serve(t, func(c net.Conn) { socks5(c, &reached) }))
	proxy, err := connection.ProxyFromEnvironment()
	require.NoError(t, err)
	behindProxy := strings.Replace(addrs[0], "127.0.0.1", "kafka.invalid", 1)
	who := &connection.SASL{Mechanism: connection.Plain, Username: "me", Password: "s3cret"}
	_, err = dial(t, kafka.Options{Bootstrap: []string{behindProxy}, TLS: config, SASL: who, Proxy: proxy}).Snapshot(
		t.Context())
	require.NoError(t, err)
	for _, address := range addrs {
		_, ok := reached.Load(address)
		assert.True(t, ok, "%s was not reached through the proxy", address)
	}

	t.Setenv("ALL_PROXY", "socks5://me:s3cret@a b")
	_, err = connection.ProxyFromEnvironment()
	require.Error(t, err)
	assert.NotContains(t, err.Error(), "s3cret")
}
