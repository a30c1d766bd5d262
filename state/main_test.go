package state

import (
	"testing"

	"ballast/test/property"
)

func TestMain(m *testing.M) { property.Main(m, 20) }
