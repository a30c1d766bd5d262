package connection

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestABearersTokenIsSentAsRFC7628Says(t *testing.T) {
	who := &SASL{Mechanism: OAuthBearer, Token: func(context.Context) (string, error) { return "t0ken", nil }}
	m, err := who.mechanism()
	if err != nil || m.Name() != "OAUTHBEARER" {
		t.Fatalf("got %+v, %v, want no error and Name() = %q", m, err, "OAUTHBEARER")
	}
	session, first, err := m.Start(t.Context())
	if err != nil || string(first) != "n,,\x01auth=Bearer t0ken\x01\x01" {
		t.Fatalf("got %q %v, want no error and first = %q", first, err, "n,,\x01auth=Bearer t0ken\x01\x01")
	}
	if done, _, err := session.Next(t.Context(), nil); !done || err != nil {
		t.Errorf("got %+v, %v, want done = true and no error", done, err)
	}
	if done, _, err := session.Next(t.Context(), []byte(`{"status":"invalid_token"}`)); done || err == nil || !strings.Contains(err.Error(), "invalid_token") {
		t.Errorf("got %+v, %v, want done = false, an error and %q in the error", done, err, "invalid_token")
	}
	who.Token = func(context.Context) (string, error) { return "", errors.New("no network") }
	m, _ = who.mechanism()
	if _, _, err := m.Start(t.Context()); err == nil {
		t.Error("no error")
	}
}
