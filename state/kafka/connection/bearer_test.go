package connection

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestABearersTokenIsSentAsRFC7628Says(t *testing.T) {
	who := &SASL{Mechanism: OAuthBearer, Token: func(context.Context) (string, error) { return "t0ken", nil }}
	m, err := who.mechanism()
	require.NoError(t, err)
	require.Equal(t, "OAUTHBEARER", m.Name())
	session, first, err := m.Start(t.Context())
	require.NoError(t, err)
	require.Equal(t, "n,,\x01auth=Bearer t0ken\x01\x01", string(first))
	done, _, err := session.Next(t.Context(), nil)
	assert.True(t, done)
	require.NoError(t, err)
	done, _, err = session.Next(t.Context(), []byte(`{"status":"invalid_token"}`))
	assert.False(t, done)
	require.ErrorContains(t, err, "invalid_token")
	who.Token = func(context.Context) (string, error) { return "", errors.New("no network") }
	m, _ = who.mechanism()
	_, _, err = m.Start(t.Context())
	require.Error(t, err)
}
