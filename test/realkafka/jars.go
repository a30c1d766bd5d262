package realkafka

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
)

// pom is the template of a Maven project that has only dependencies.
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ballast</groupId><artifactId>kafka-jars</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>%s</dependencies>
  <build><plugins><plugin>
    <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.8.1</version>
  </plugin></plugins></build>
</project>
`

// brokerJars are the Maven dependencies for Kafka's brokers and tools, and for a logger. The
// format's argument is Kafka's version.
const brokerJars = `
  <dependency>
    <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>%[1]s</version>
  </dependency>
  <dependency>
    <groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>%[1]s</version>
  </dependency>
  <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>`

// streamsJar is the Maven dependency for Kafka Streams. It excludes its own dependencies, because
// brokerJars has all of them except RocksDB.
const streamsJar = `<dependency>
  <groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>%s</version>
  <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>`

// tieredStorageJar is the Maven dependency for LocalTieredStorage, the plugin with which Kafka's
// own tests keep remote segments in a directory.
const tieredStorageJar = `<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-storage</artifactId>
  <version>` + DefaultVersion + `</version><classifier>test-fixtures</classifier>
  <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>`

// cacheDir returns the directory that keeps the jars of all versions, outside of the repository.
func cacheDir() (string, error) {
	base, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("no place for Kafka's jars: %w", err)
	}
	dir := filepath.Join(base, "ballast-kafka")
	return dir, os.MkdirAll(dir, 0o755)
}

// Jars returns the directory with the jars of a version of Kafka.
func Jars(ctx context.Context, version string) (string, error) {
	dependencies := fmt.Sprintf(brokerJars, version)
	if version == DefaultVersion {
		dependencies += tieredStorageJar
	}
	return cachedJars(ctx, version, dependencies)
}

// cachedJars returns the directory with the given name in the cache. If it does not exist, Maven
// downloads the dependencies into it. Such a directory is always complete, because it is filled
// under a temporary name and then renamed.
func cachedJars(ctx context.Context, name, dependencies string) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, name)
	lock, err := lockFile(ctx, dir+".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if jars, _ := filepath.Glob(filepath.Join(dir, "kafka*.jar")); len(jars) > 0 {
		return dir, nil
	}
	return dir, fetch(ctx, cache, name, dependencies)
}

// fetch lets Maven fill a directory of the cache.
func fetch(ctx context.Context, cache, name, dependencies string) error {
	dir := filepath.Join(cache, name)
	tmp, err := os.MkdirTemp(cache, name+".tmp")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	file := filepath.Join(tmp, "pom.xml")
	if err := os.WriteFile(file, fmt.Appendf(nil, pom, dependencies), 0o644); err != nil {
		return err
	}
	out := filepath.Join(tmp, "jars")
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "mvn", "-q", "-B", "-f", file, "dependency:copy-dependencies",
		"-DoutputDirectory="+out,
		"-DexcludeArtifactIds=slf4j-log4j12,slf4j-reload4j") // These would compete with slf4j-simple.
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("mvn could not fetch Kafka %s: %w\n%s", name, err, output)
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.Rename(out, dir)
}

// lockFile takes a lock between processes, and prints a line if it has to wait. The lock is
// released if its process ends.
func lockFile(ctx context.Context, path string) (*flock.Flock, error) {
	lock := flock.New(path)
	if ok, err := lock.TryLock(); ok || err != nil {
		return lock, err
	}
	fmt.Fprintf(os.Stderr, "waiting for another test on this machine that uses real Kafka (%s)\n", path)
	if _, err := lock.TryLockContext(ctx, 200*time.Millisecond); err != nil {
		return nil, fmt.Errorf("waiting for %s: %w", path, err)
	}
	return lock, nil
}
