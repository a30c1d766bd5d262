package connection

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"golang.org/x/net/proxy"
)

// DialFunc opens a TCP connection.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

var direct = &net.Dialer{KeepAlive: 30 * time.Second}

// ProxyFromEnvironment returns a function that connects through the SOCKS5 proxy in
// ALL_PROXY, except to the hosts in NO_PROXY. The proxy resolves the names. It fails if ALL_PROXY is invalid.
//
// A nil function means that connections are direct. That is the result if ALL_PROXY is not set, if it names an HTTP
// proxy, or if NO_PROXY is "*". ballast cannot connect to brokers through an HTTP proxy.
func ProxyFromEnvironment() (DialFunc, error) {
	address := cmp.Or(os.Getenv("ALL_PROXY"), os.Getenv("all_proxy"))
	exceptions := cmp.Or(os.Getenv("NO_PROXY"), os.Getenv("no_proxy"))
	isHTTP := strings.HasPrefix(address, "http://") || strings.HasPrefix(address, "https://")
	if address == "" || isHTTP || exceptions == "*" {
		return nil, nil
	}
	var socks proxy.Dialer
	parsed, err := url.Parse(address)
	if err == nil {
		socks, err = proxy.FromURL(parsed, direct)
	}
	// The error is not passed on, because it can quote a password in the URL.
	if err != nil {
		return nil, errors.New("ALL_PROXY is invalid. Use socks5://HOST:PORT, or unset it")
	}
	byHost := proxy.NewPerHost(socks, direct)
	byHost.AddFromString(exceptions)
	return byHost.DialContext, nil
}
