package realkafka

import (
	"fmt"
	"math/rand/v2"
	"net"
)

// FreePorts finds n loopback ports that nobody listens on. They are below the range that systems
// use for outgoing connections, so that a killed broker finds its port free when it restarts.
func FreePorts(n int) ([]int, error) {
	var ports []int
	for range 1000 {
		port := 20000 + rand.IntN(10000)
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		defer l.Close()
		ports = append(ports, port)
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("no %d free ports found on loopback", n)
}
