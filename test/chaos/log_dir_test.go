package chaos

import (
	"context"
	"errors"
	"fmt"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/realkafka"
)

// This file fails the log dir into which a broker copies a partition, and later brings it back with its files.

// failLogDir does that on a receiver that has no partition's last replica in sync. It waits until Kafka has noticed.
func (in *incident) failLogDir() string {
	if in.cluster.Options.LogDirs < 2 {
		return ""
	}
	r, found := in.drawCopyWhere(func(r replica) bool { return in.canAlsoLose([]int32{r.broker}) })
	if !found {
		return ""
	}
	id := state.BrokerID(r.broker)
	var dir string
	if in.await(observationLag, func() (err error) {
		dir, err = in.cluster.LogDirOf(id, r.topic, r.partition)
		return err
	}) != nil {
		return ""
	}
	restore, err := realkafka.FailLogDir(dir)
	require.NoError(in, err)
	in.withFailedDir, in.restoreDir = []int32{r.broker}, restore
	require.NoError(in, in.await(metadataLag, func() error {
		return in.observer.checkFailed(in.t.Context(), r.broker, dir)
	}))
	return fmt.Sprintf("failed the log dir of %s", r)
}

// healLogDir stops the broker, because Kafka uses a failed log dir again only after a restart.
func (in *incident) healLogDir() {
	in.shutDown(in.withFailedDir)
	require.NoError(in, in.restoreDir())
}

// checkFailed returns an error unless a broker reports a log dir as failed.
func (o *observer) checkFailed(ctx context.Context, broker int32, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	dirs, err := o.admin.DescribeBrokerLogDirs(ctx, broker, nil)
	if err == nil && !errors.Is(dirs[dir].Err, kerr.KafkaStorageError) {
		return fmt.Errorf("broker %d still uses %s", broker, dir)
	}
	return err
}
