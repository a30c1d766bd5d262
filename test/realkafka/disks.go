package realkafka

import (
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

// diskProperties returns the server properties of a broker with Options.Disks. The metadata log is
// on another file system, so that the broker survives a full disk.
func diskProperties(n *node, o Options) map[string]string {
	if len(o.Disks) == 0 {
		return nil
	}
	var paths []string
	for disk := range o.Disks {
		paths = append(paths, diskPath(n.dir, disk))
	}
	return map[string]string{"log.dirs": strings.Join(paths, ","), "metadata.log.dir": n.dir + "/data"}
}
