package realkafka

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ballast/state"
)

// LogDir returns the path of one of a broker's log dirs. The argument disk is an index into
// Options.Disks.
func (c *Cluster) LogDir(id state.BrokerID, disk int) string { return diskPath(c.nodes[id].dir, disk) }

// ResizeDisk changes the size of the file system under one of a broker's log dirs, in bytes.
func (c *Cluster) ResizeDisk(id state.BrokerID, disk int, size int64) error {
	remount := exec.Command("mount", "-o", fmt.Sprintf("remount,size=%d", size), c.LogDir(id, disk))
	if out, err := remount.CombinedOutput(); err != nil {
		return fmt.Errorf("resize disk %d of broker %d: %w: %s", disk, id, err, out)
	}
	return nil
}

// LogDirOf returns the path of the log dir that has a broker's replica. It needs Options.Disks or Options.LogDirs.
func (c *Cluster) LogDirOf(id state.BrokerID, topic string, partition int32) (string, error) {
	for _, dir := range diskPaths(c.nodes[id], c.Options) {
		if _, err := os.Stat(filepath.Join(dir, fmt.Sprintf("%s-%d", topic, partition))); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("broker %d has no replica of %s-%d", id, topic, partition)
}

// FailLogDir puts a file in the place of one of Options.LogDirs. The broker notices that at its next checkpoint, within
// seconds. Call restore while the broker is stopped: it brings the directory back.
func FailLogDir(dir string) (restore func() error, err error) {
	aside := dir + ".failed"
	if err := os.Rename(dir, aside); err != nil {
		return nil, err
	}
	restore = func() error { return errors.Join(os.Remove(dir), os.Rename(aside, dir)) }
	return restore, os.WriteFile(dir, nil, 0o644)
}

// diskPaths returns a broker's log dirs, or nil without Options.Disks and Options.LogDirs.
func diskPaths(n *node, o Options) (paths []string) {
	for disk := range max(len(o.Disks), o.LogDirs) {
		paths = append(paths, diskPath(n.dir, disk))
	}
	return paths
}

func diskPath(nodeDir string, disk int) string {
	return filepath.Join(nodeDir, fmt.Sprintf("disk-%d", disk))
}

// mountDisks mounts a tmpfs for each log dir, until the test ends. It skips the test if this
// process cannot mount file systems.
func mountDisks(t testing.TB, dir string, o Options) {
	t.Helper()
	for id := 1; id <= o.Brokers; id++ {
		for disk, size := range o.Disks {
			path := diskPath(filepath.Join(dir, fmt.Sprintf("node-%d", id)), disk)
			if err := os.MkdirAll(path, 0o755); err != nil {
				t.Fatal(err)
			}
			mount := exec.Command("mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%d", size), "tmpfs", path)
			if out, err := mount.CombinedOutput(); err != nil {
				t.Skipf("NOT TESTED ON A REAL CLUSTER: cannot mount small file systems as log dirs: %v: %s", err, out)
			}
			t.Cleanup(func() {
				if out, err := exec.Command("umount", "-l", path).CombinedOutput(); err != nil {
					t.Errorf("umount: %v: %s", err, out)
				}
			})
		}
	}
}

// diskProperties returns the server properties of a broker with Options.Disks or Options.LogDirs. The
// metadata log is elsewhere, so that the broker survives a full or failed disk.
func diskProperties(n *node, o Options) map[string]string {
	paths := diskPaths(n, o)
	if len(paths) == 0 {
		return nil
	}
	return map[string]string{"log.dirs": strings.Join(paths, ","), "metadata.log.dir": n.dir + "/data"}
}
