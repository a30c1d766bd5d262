package config

import (
	"strings"
	"testing"
)

func TestAnEditThatEveryClusterOverridesIsNamed(t *testing.T) {
	const (
		clusters = "cluster \"dev\" {}\ncluster \"prod\" {}\n"
		onDev    = "on \"dev\" { min_insync_replicas = 1 }\n"
		onProd   = "on \"prod\" { config = { \"min.insync.replicas\" = null } }\n"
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
		for _, header := range []string{"defaults", `topic "a"`} {
			version := func(value string) *Loaded {
				return Load(write(t, "main.hcl", clusters+header+" {\n"+strings.ReplaceAll(c.lines, "VALUE", value)+"}\n"), Options{Cluster: "dev"})
			}
			if got := UnusedEdits(version("2"), version("3")); len(got) != c.want {
				t.Errorf("%s, in %s: warnings = %v, want %d", c.name, header, got, c.want)
			}
		}
	}
}
