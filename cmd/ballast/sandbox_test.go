package main

import "testing"

func TestSandboxesHaveTheirOwnClusterIDs(t *testing.T) {
	for _, pair := range [][2]string{{"127.0.0.1:0", "127.0.0.1:0"}, {"127.0.0.1:19092", "127.0.0.1:29092"}} {
		if id := sandboxID(pair[0]); id == sandboxID(pair[1]) {
			t.Errorf("the sandboxes at %v both have the id %s", pair, id)
		}
	}
	if before, after := sandboxID("127.0.0.1:19092"), sandboxID("127.0.0.1:19092"); before != after {
		t.Errorf("a restart on the same port changes the id from %s to %s", before, after)
	}
}
