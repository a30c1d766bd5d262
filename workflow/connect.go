package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state/kafka"
)

// Dial connects to the cluster that a configuration declares, or to the brokers given with -bootstrap.
func Dial(ctx context.Context, f ConnectFlags, d *config.Desired) (*kafka.Client, error) {
	o, err := connectionOptions(f, d.Cluster)
	if err != nil {
		return nil, err
	}
	client, err := kafka.Dial(ctx, o)
	if err != nil {
		return nil, connectError(ctx, f, d, o.Bootstrap, err)
	}
	for _, label := range d.SeparateClusters() {
		if id := d.ClusterIDs[label]; id != "" && id == client.ClusterID() {
			client.Close()
			return nil, sharedClusterError(d, label, id)
		}
	}
	return client, nil
}

// sharedClusterError returns the error for two cluster blocks that lead to the same Kafka cluster, but do not
// declare the same cluster_id. Most often an address is wrong.
func sharedClusterError(d *config.Desired, label, id string) error {
	return diag.FailAt(d.Cluster.Source, "shared_cluster", fmt.Sprintf("Clusters %q and %q are one Kafka cluster", d.Cluster.Name, label),
		"Nothing was written. Check -cluster and the addresses, and give each cluster block its own cluster_id.\n"+
			"If they really share one Kafka cluster, add to both blocks: cluster_id = %q", id)
}

// CodeUnreachable is the diagnostic code for a cluster that cannot be reached.
const CodeUnreachable = "cluster_unreachable"

// connectError turns a failed connection into an error that says what to check.
func connectError(ctx context.Context, f ConnectFlags, d *config.Desired, bootstrap []string, err error) error {
	var other *kafka.OtherClusterError
	var unreachable *kafka.UnreachableError
	switch {
	case ctx.Err() != nil:
		return diag.Interrupted()
	case errors.As(err, &other):
		return diag.FailAt(d.Cluster.Source, "cluster_id_mismatch", "This is another cluster",
			"The configuration is for cluster %s, but the brokers at %s belong to cluster %s. "+
				"Nothing was written. Check the addresses, the cluster_id, and with -sandbox the snapshot.",
			strconv.Quote(other.Want), phrase.Safe(strings.Join(bootstrap, ", ")), strconv.Quote(other.Found))
	case errors.As(err, &unreachable) && unreachable.Denied:
		return diag.Fail("The cluster rejected the credentials", "%v", err)
	case unreachable != nil && cmp.Or(f.CommandConfig, d.Cluster.PropertiesFile) != "":
		return diag.FailAt(diag.Source{}, CodeUnreachable, "Cannot connect to the cluster",
			"%v\nCheck the addresses and the properties file. "+
				"There, security.protocol, ssl.* and sasl.* take the place of the tls and sasl blocks.", unreachable)
	case unreachable != nil:
		return diag.FailAt(diag.Source{}, CodeUnreachable, "Cannot connect to the cluster",
			"%v\nCheck the addresses, and that this machine can reach them.\nTo plan without a cluster: ballast plan -snapshot FILE",
			unreachable)
	}
	return diag.Fail("Cannot use the cluster", "%v", err)
}
