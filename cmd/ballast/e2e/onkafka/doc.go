// Package onkafka has the stories on real Kafka: each runs the built program as a user does, and checks the cluster.
// Begin with story_test.go, which has the harness.
//
// go.mod ignores this folder, so that `go test ./...` does not compile it. Name it to run a story:
//
//	BALLAST_TEST_SLOW=1 go test ./cmd/ballast/e2e/onkafka -run TestMainJobOnRealKafka
package onkafka
