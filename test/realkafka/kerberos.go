package realkafka

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"ballast/test/wait"
)

// realm is the Kerberos realm of every KDC.
const realm = "BALLAST.TEST"

// KDC is a running MIT Kerberos server. It knows the brokers as kafka/localhost.
type KDC struct {
	t      testing.TB
	dir    string
	server *exec.Cmd
	// done is closed when the server has ended.
	done chan struct{}
}

// krb5Conf configures both the KDC and its clients. Its arguments are the realm, the address and the
// directory.
const krb5Conf = `[libdefaults]
 default_realm = %[1]s
 dns_lookup_kdc = false
 udp_preference_limit = 1
[realms]
 %[1]s = {
  kdc = %[2]s
  kdc_listen = %[2]s
  kdc_tcp_listen = %[2]s
  database_name = %[3]s/db
  key_stash_file = %[3]s/stash
 }
`

// StartKDC runs a KDC on loopback until the test ends. It skips the test if MIT Kerberos is not
// installed.
func StartKDC(t testing.TB) *KDC {
	t.Helper()
	k := &KDC{t: t, dir: t.TempDir()}
	ports, err := FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	if err := os.WriteFile(k.Path("krb5.conf"), fmt.Appendf(nil, krb5Conf, realm, address, k.dir), 0o644); err != nil {
		t.Fatal(err)
	}
	k.Run("kdb5_util", "create", "-s", "-P", "only for tests")
	k.AddPrincipal("kafka/localhost", "broker.keytab")
	k.server = k.command("krb5kdc", "-n")
	if k.done, err = startChild(k.server); err != nil {
		t.Fatalf("starting the KDC: %v", err)
	}
	t.Cleanup(k.Stop)
	wait.Until(t, "the KDC listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return k
}

// Stop ends the KDC, if it still runs.
func (k *KDC) Stop() {
	_ = k.server.Process.Kill()
	<-k.done
}

// Path returns the path of a file in the KDC's directory, such as "krb5.conf" or a keytab.
func (k *KDC) Path(name string) string { return filepath.Join(k.dir, name) }

// AddPrincipal creates a principal, and writes its keys to a keytab in the KDC's directory.
func (k *KDC) AddPrincipal(name, keytab string) {
	k.t.Helper()
	k.Run("kadmin.local", "addprinc", "-randkey", "+requires_preauth", name)
	k.Run("kadmin.local", "ktadd", "-k", keytab, name)
}

// Run runs a Kerberos program, such as kinit, in the KDC's directory.
func (k *KDC) Run(program string, args ...string) {
	k.t.Helper()
	if out, err := k.command(program, args...).CombinedOutput(); err != nil {
		k.t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
}

func (k *KDC) command(program string, args ...string) *exec.Cmd {
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + program)
	}
	if err != nil {
		k.t.Skipf("KERBEROS IS NOT TESTED: %s is not installed (Debian: krb5-kdc, krb5-admin-server and krb5-user)", program)
	}
	cmd := exec.Command(path, args...)
	cmd.Dir = k.dir
	cmd.Env = append(os.Environ(), "KRB5_CONFIG="+k.Path("krb5.conf"), "KRB5_KDC_PROFILE="+k.Path("krb5.conf"))
	return cmd
}

// properties returns the server properties of a broker's listener for Kerberos.
func (k *KDC) properties(n *node) map[string]string {
	return map[string]string{
		"listeners":                      fmt.Sprintf("PLAINTEXT://%s,SECURE://localhost:%d", n.address(), n.securePort),
		"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT",
		"sasl.kerberos.service.name":     "kafka",
		"listener.name.secure.gssapi.sasl.jaas.config": fmt.Sprintf(
			"com.sun.security.auth.module.Krb5LoginModule required "+
				`useKeyTab=true storeKey=true keyTab=%q principal="kafka/localhost@%s";`,
			k.Path("broker.keytab"), realm),
	}
}
