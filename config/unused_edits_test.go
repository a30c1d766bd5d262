package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAnEditThatEveryClusterOverridesIsNamed(t *testing.T) {
	const (
		clusters = `
			cluster "dev" {}
			cluster "prod" {}
		`
		onDev  = "on \"dev\" { min_insync_replicas = 1 }\n"
		onProd = "on \"prod\" { config = { \"min.insync.replicas\" = null } }\n"
	)
	for _, c := range []struct {
		name, lines string
		want        int
	}{
		{"all override it", "min_insync_replicas = VALUE\n" + onDev + onProd, 1},
		{"its only cluster overrides it", "clusters = [\"dev\"]\nmin_insync_replicas = VALUE\n" + onDev, 1},
		{"another cluster uses it", "min_insync_replicas = VALUE\n" + onDev, 0},
		{"another line is edited", "partitions = VALUE\nmin_insync_replicas = 2\n" + onDev + onProd, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, header := range []string{"defaults", `topic "a"`} {
				version := func(value string) *Loaded {
					return Load(write(t, "main.hcl", clusters+header+" {\n"+strings.ReplaceAll(c.lines, "VALUE", value)+"}\n"),
						Options{Cluster: "dev"})
				}
				assert.Len(t, UnusedEdits(version("2"), version("3")), c.want, header)
			}
		})
	}
}
