package step

// Status says how far a task has come. It changes only by the table of transitions.
type Status int8

// The statuses of a task.
const (
	Pending   Status = iota // The request still has to be sent.
	Submitted               // The request was sent, or the cluster is already working on the task.
	Succeeded               // The cluster shows the result.
	Failed                  // The run has given up on the task. Another run can try it again.
	Outdated                // The run has given up, because the cluster is no longer as the plan assumes.
)

// transitions has the statuses that can follow each status.
var transitions = map[Status][]Status{
	Pending:   {Submitted, Succeeded, Failed, Outdated},
	Submitted: {Pending, Succeeded, Failed, Outdated}, // A task becomes pending again if its request had no effect.
	Succeeded: {},
	Failed:    {},
	Outdated:  {},
}

// Reply says what is known about the effect of a task's last request.
type Reply int8

// The replies to a request. Each one is stronger evidence than the previous one that the request has taken effect.
//
// For example, a task asks Kafka to create a topic. A timeout leaves the task Unconfirmed. The error "topic already
// exists" makes it Confirmed: the topic is there, but another client may have created it. Success makes it CarriedOut.
const (
	Unconfirmed Reply = iota // No request was sent, or it was refused, or it got no response.
	Confirmed                // Kafka is doing the work or has done it, but another request may be the cause.
	CarriedOut               // Kafka has accepted this very request, so the cluster's state is its result.
)
