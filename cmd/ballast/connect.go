package main

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/state/kafka"
)

// workspace is a cluster with the configuration and the journal that belong to it.
type workspace struct {
	*kafka.Client        // nil until it is connected
	dir           string // of the configuration
	loaded        *config.Loaded
	journal       *journal.Journal // nil until it is opened
}

func (ws *workspace) close() {
	if ws.journal != nil {
		ws.journal.Close()
	}
	if ws.Client != nil {
		ws.Client.Close()
	}
}

// openWorkspace loads the configuration in a directory, and opens its cluster and journal.
func openWorkspace(c *cli.Context, dir string) (*workspace, error) {
	ws, err := connect(c, dir)
	if err != nil {
		return nil, err
	}
	if err := ws.openJournal(c, nil); err != nil {
		ws.close()
		return nil, err
	}
	return ws, nil
}

// connect loads the configuration in a directory and connects to its cluster. With
// -bootstrap or -command-config, it needs no configuration.
func connect(c *cli.Context, dir string) (*workspace, error) {
	loaded, err := loadForCluster(c, dir)
	if err != nil {
		return nil, err
	}
	client, err := dial(c, loaded.Desired)
	if err != nil {
		return nil, withSource(loaded, err)
	}
	return &workspace{Client: client, dir: dir, loaded: loaded}, nil
}

// dial connects to the cluster of a configuration, or to the one of -bootstrap.
func dial(c *cli.Context, d *config.Desired) (*kafka.Client, error) {
	o, err := connectionOptions(c, d.Cluster)
	if err != nil {
		return nil, err
	}
	client, err := kafka.Dial(c.Context, o)
	if err != nil {
		return nil, connectError(c, d, o.Bootstrap, err)
	}
	return client, nil
}

// codeUnreachable is the code of the failure if no bootstrap address answers.
const codeUnreachable = "cluster_unreachable"

// connectError explains why a connection failed.
func connectError(c *cli.Context, d *config.Desired, bootstrap []string, err error) error {
	var other *kafka.OtherClusterError
	var unreachable *kafka.UnreachableError
	switch {
	case c.Err() != nil:
		return interrupted()
	case errors.As(err, &other):
		return failAt(d.Cluster.Source, "cluster_id_mismatch", "This is another cluster",
			"The configuration is for cluster %s, but the brokers at %s belong to cluster %s. "+
				"Nothing was written. Check the addresses, the cluster_id, and with -sandbox the snapshot.",
			strconv.Quote(other.Want), config.Safe(strings.Join(bootstrap, ", ")), strconv.Quote(other.Found))
	case errors.As(err, &unreachable) && unreachable.Denied:
		return fail("The cluster rejected the credentials", "%v", err)
	case unreachable != nil && cmp.Or(c.String("command-config"), d.Cluster.PropertiesFile) != "":
		return failAt(config.Source{}, codeUnreachable, "Cannot connect to the cluster",
			"%v\nCheck the addresses and the properties file. "+
				"There, security.protocol, ssl.* and sasl.* take the place of the tls and sasl blocks.", unreachable)
	case unreachable != nil:
		return failAt(config.Source{}, codeUnreachable, "Cannot connect to the cluster",
			"%v\nCheck the addresses, and that this machine can reach them.\nTo plan without a cluster: ballast plan -snapshot FILE",
			unreachable)
	}
	return fail("Cannot use the cluster", "%v", err)
}

// readError is the error for a cluster that could not be read, unless the user
// interrupted that.
func readError(c *cli.Context, err error) error {
	if c.Err() != nil {
		return interrupted()
	}
	if errors.As(err, new(*failure)) {
		return err
	}
	return fail("Cannot read the cluster", "%v", err)
}
