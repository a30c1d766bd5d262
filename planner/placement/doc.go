// Package placement decides which broker holds which replica, and which replica is the
// preferred leader: the first in a partition's replica list. The package works on indexes, not
// on Kafka's names and ids. It always gives the same response to the same problem.
// A copy is a replica whose data must be copied to a new broker. docs/explanations/placement.md has examples.
//
// Read problem.go for the input and the output, then solve.go. The solver meets the rules, then
// balances the load, and last orders the followers. All three parts share these files:
//
//	model.go       the problem in flat arrays, with the placement so far
//	domains.go     racks and sites, and how many replicas of a partition each can hold
//	rules.go       where the rules allow a replica, and whether they can be met at all
//	space.go       where the disks have space for it
//	tie_breaks.go  repeatable choices between equally good brokers
//	pairs.go       one such choice: the broker that shares the fewest partitions with the other replicas
//
// # First stage: rules
//
// The first stage meets the rules of each topic with the fewest copies. It looks at other topics
// only to choose among equally good brokers. Take a partition on brokers [1 2 3], of which 1 drains:
//
//  1. keep.go keeps as many replicas as the rules allow: those on 2 and 3.
//  2. fill.go gives the missing replica to an allowed broker that has enough space and the fewest
//     replicas of the topic, say 4. This greedy choice can take the only good broker of a later
//     partition.
//  3. spread.go corrects that with a min-cost flow (flow.go, cost.go). The flow sends copies elsewhere
//     until the topic is as even as it can be. With EvenReplicas, the flow also moves replicas that
//     could stay, the smallest first.
//  4. level.go looks at the load, without adding a copy. If broker 5 leaves the topic as even as 4 does,
//     but has fewer bytes and less traffic, the copy goes to 5 instead. In the same way, level.go chooses
//     which replica is dropped if several could be. level_drops.go corrects these choices with a min-cost flow.
//     level_disks.go then takes copies and added partitions away from a disk that would end much fuller than others.
//  5. leaders.go keeps the preferred leader if it can. Here it cannot, so another min-cost flow
//     chooses among the three replicas, for an even number of leaders. level.go breaks ties by traffic.
//     added_leaders.go first brings the partitions that a topic gains to the brokers that lead the fewest.
//  6. promotion.go gives leaders back to a broker that had to hand them over, and can now lead again.
//
// lower_bound.go computes a lower bound for the copies, independently of these steps. repairs.go chooses
// which lost replicas are rebuilt if the disks cannot hold all of them. spread_greedy.go and spread_queue.go
// are parts of step 3.
//
// # Second stage: balance
//
// The second stage runs only if the problem has a [Balance]. It brings the load of each broker
// close to its share, and copies few bytes for that. A flow needs units of equal size, but
// partitions differ in size and traffic. So this stage is a local search, which improves the
// placement one step at a time. Its result is not proven to be optimal.
//
// A step is a small change, such as moving one replica. A broker whose load is too far from its share gets a
// penalty, and the search takes a step if that saves more in penalties than the step costs. The penalties rise
// from round to round, so cheap steps come first.
//
//	balance.go                repeats both stages on their own result, until nothing changes
//	relief.go                 before the search: small copies off disks that are about to fill
//	balance_run.go            one run of this stage: whether to search, and which result to keep
//	balance_loads.go          the load and the share of each broker
//	balance_water_filling.go  the most even load that the rules allow
//	balance_bands.go          the range of load that is good enough for each broker
//	balance_search.go         the rounds of the search, and their penalties
//	balance_steps.go          the best allowed step for one partition
//	balance_swaps.go          the best exchange between two brokers
//	balance_hot.go            partitions that exceed a broker's share of traffic by themselves
//	balance_report.go         what remains uneven, and why
//
// # Last: the order of followers
//
// If a leader fails, Kafka elects its successor: the first replica of the list that is alive and in
// sync. So the order of followers decides who carries the load after a failure. Changing it costs
// neither a copy nor an election.
//
//	failover.go         which lists get a new order; without a Balance, mostly those that change anyway
//	failover_loads.go   the load of each broker after each failure
//	failover_search.go  the best order of each list
package placement
