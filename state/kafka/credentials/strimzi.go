package credentials

import (
	"context"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// This file reads the options of Strimzi's OAuth handler (its classes Config and ClientConfig).
// They are all in sasl.jaas.config.

const (
	strimziHandler  = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"
	strimziPrefix   = "oauth."
	strimziEndpoint = "oauth.token.endpoint.uri"
)

func (p *settings) usesStrimzi() bool {
	return strings.EqualFold(p.values[loginHandler], strimziHandler)
}

// supportedStrimzi returns the options of Strimzi's handler that ballast supports. Each maps to its supported values,
// or to nil if any value is supported.
func supportedStrimzi() map[string][]string {
	supported := map[string][]string{
		"oauth.client.credentials.grant.type": {"client_credentials"},
		"oauth.client.assertion.type":         {jwtAssertionType},
	}
	for _, name := range []string{
		"token.endpoint.uri", "client.id", "client.secret", "scope", "audience", "access.token", "access.token.location",
		"client.assertion.location",
		// The rest is accepted and ignored. It only tunes Strimzi's client, or says how that reads its own token.
		"connect.timeout.seconds", "read.timeout.seconds", "http.retries", "http.retry.pause.millis",
		"max.token.expiry.seconds", "include.accept.header", "config.id", "enable.metrics",
		"access.token.is.jwt", "tokens.not.jwt", "username.claim", "username.prefix", "fallback.username.claim",
		"fallback.username.prefix", "force.jsonpath.username.extraction",
	} {
		supported[strimziPrefix+name] = nil
	}
	for name, choices := range supportedTLS {
		if strings.HasPrefix(name, "ssl.truststore.") || name == "ssl.endpoint.identification.algorithm" {
			supported[strimziPrefix+name] = choices
		}
	}
	return supported
}

// strimziTokenSource returns the TokenSource that the options of Strimzi's handler describe. It
// reads a token file, returns a fixed token, or gets tokens with client credentials. If several of these
// are configured, the first one counts.
//
// The argument login has only the options inside sasl.jaas.config, with their full names such as "oauth.client.id".
func strimziTokenSource(login *settings) (TokenSource, error) {
	// Without the prefix, TLS options have their usual names: oauth.ssl.truststore.type becomes ssl.truststore.type.
	unprefixed := &settings{values: map[string]string{}, dir: login.dir}
	for name, value := range login.values {
		unprefixed.values[strings.TrimPrefix(name, strimziPrefix)] = value
	}
	if path := unprefixed.values["access.token.location"]; path != "" {
		return TokenFile("oauth.access.token.location", unprefixed.path(path)), nil
	}
	if token := unprefixed.values["access.token"]; token != "" {
		return func(context.Context) (string, error) { return token, nil }, nil
	}
	endpoint, err := url.Parse(login.values[strimziEndpoint]) // This constant includes the prefix.
	if err != nil || !isHTTP(endpoint) {
		return nil, invalid(jaasConfig, "needs an https or http URL as %s, or oauth.access.token", strimziEndpoint)
	}
	c := &oauthClient{setting: strimziEndpoint, config: clientcredentials.Config{
		TokenURL:     endpoint.String(),
		ClientID:     unprefixed.values["client.id"],
		ClientSecret: unprefixed.values["client.secret"],
		Scopes:       strings.Fields(unprefixed.values["scope"]),
		AuthStyle:    oauth2.AuthStyleInHeader,
	}}
	if file := unprefixed.values["client.assertion.location"]; file != "" {
		c.assertion = TokenFile("oauth.client.assertion.location", unprefixed.path(file))
	} else if c.config.ClientID == "" || c.config.ClientSecret == "" {
		return nil, invalid(jaasConfig, `needs oauth.client.id="…" and oauth.client.secret="…" for Strimzi's handler`)
	}
	// Strimzi's client URL-encodes these since version 0.18, and the file does not say which version it is for.
	idAndSecret := c.config.ClientID + c.config.ClientSecret
	c.retriesEncoded = c.assertion == nil && url.QueryEscape(idAndSecret) != idAndSecret
	if audience := unprefixed.values["audience"]; audience != "" {
		c.config.EndpointParams = url.Values{"audience": {audience}}
	}
	return c.asTokenSource(unprefixed)
}
