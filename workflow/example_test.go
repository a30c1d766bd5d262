package workflow_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"ballast/apply"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/workflow"
)

// This example plans a new topic on an embedded cluster, and creates it.
func Example() {
	brokers := []state.Broker{{ID: 1, Alive: true}, {ID: 2, Alive: true}, {ID: 3, Alive: true}}
	cluster, err := sandbox.Start(sandbox.Options{Snapshot: &state.Snapshot{ClusterID: "example", Brokers: brokers}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	journalDir, err := os.MkdirTemp("", "journal")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(journalDir)

	ctx := context.Background()
	o := workflow.Options{
		Dir:          "testdata/example",
		Connect:      workflow.ConnectFlags{Bootstrap: cluster.Bootstrap()},
		LocalJournal: journalDir,
	}
	plan := workflow.Plan(ctx, o).Plan
	for _, change := range plan.Changes {
		fmt.Println(change.Action, change.Topic)
	}

	applied, err := workflow.Apply(ctx, o, workflow.ApplyRequest{AutoApprove: true})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("done:", applied.Exit == apply.ExitDone)
	fmt.Println("the next plan is empty:", workflow.Plan(ctx, o).Plan.Empty())
	// Output:
	// create orders
	// done: true
	// the next plan is empty: true
}
