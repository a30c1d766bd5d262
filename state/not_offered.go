package state

import "slices"

// NotOffered is what a cluster never has, unlike what could not be read. Asking again does not
// help, so plans refuse what needs it, and checks skip it. The zero value is plain Kafka.
type NotOffered struct {
	Requests []string `json:"requests,omitempty"` // names of OptionalAPIs, sorted
	Configs  []string `json:"configs,omitempty"`  // the OptionalConfigs that it lacks, sorted
	// ConfigResets are the configs whose overrides the cluster sets itself and never removes, sorted.
	ConfigResets []string `json:"config_resets,omitempty"`
	// Replicas means that the metadata lists none. Each partition then shows its leader as its
	// only replica, and replication factors are unknown.
	Replicas bool `json:"replicas,omitempty"`
}

// API is a request of Kafka's protocol that some clusters do not have.
type API struct {
	Key  int16
	Name string
}

// The requests that some hosted clusters leave out.
var (
	AlterLogDirsAPI       = API{Key: 34, Name: "AlterReplicaLogDirs"}
	DescribeLogDirsAPI    = API{Key: 35, Name: "DescribeLogDirs"}
	ElectLeadersAPI       = API{Key: 43, Name: "ElectLeaders"}
	AlterReassignmentsAPI = API{Key: 45, Name: "AlterPartitionReassignments"}
	ListReassignmentsAPI  = API{Key: 46, Name: "ListPartitionReassignments"}
	DescribeQuorumAPI     = API{Key: 55, Name: "DescribeQuorum"} // clusters with ZooKeeper lack it, too
)

// OptionalAPIs are the requests that NotOffered can list. Snapshot.FixedLogDirs is for AlterLogDirsAPI.
var OptionalAPIs = []API{AlterReassignmentsAPI, DescribeLogDirsAPI, DescribeQuorumAPI, ElectLeadersAPI, ListReassignmentsAPI}

// OptionalConfigs are the topic configs that ballast itself uses, and that some clusters lack.
var OptionalConfigs = []string{FollowerList, LeaderList, MinISRConfig}

// Lacks reports whether the cluster does not offer a request.
func (s *Snapshot) Lacks(api API) bool { return slices.Contains(s.NotOffered.Requests, api.Name) }

// LacksConfig reports whether the cluster does not offer one of OptionalConfigs.
func (s *Snapshot) LacksConfig(key string) bool { return slices.Contains(s.NotOffered.Configs, key) }

// Withhold records that the cluster does not offer a request. It does not write to a shared list.
func (s *Snapshot) Withhold(api API) {
	if !s.Lacks(api) {
		s.NotOffered.Requests = append(slices.Clone(s.NotOffered.Requests), api.Name)
		slices.Sort(s.NotOffered.Requests)
	}
}

// Hosted returns the snapshot of a cluster that places replicas itself. There, denied
// reassignments and log dirs are not offered instead of unknown. Other denials stay unknown, and
// so do the log dirs of one broker if others report theirs. The result shares its data with s.
func (s *Snapshot) Hosted() *Snapshot {
	out := *s
	out.Unread = nil
	hasLogDirs := slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.LogDirs != nil })
	for _, u := range s.Unread {
		switch denied := u.Cause.IsDenial(); {
		case denied && u.What == PartReassignments:
			out.Withhold(ListReassignmentsAPI)
		case denied && u.What == PartLogDirs && !hasLogDirs:
			out.Withhold(DescribeLogDirsAPI)
		default:
			out.Unread = append(out.Unread, u)
		}
	}
	return &out
}

// MovesUnknown reports whether moves can be in flight that the snapshot does not show.
func (s *Snapshot) MovesUnknown() bool {
	return s.Lacks(ListReassignmentsAPI) || s.IsUnread(PartReassignments)
}

// DeniesMoves reports whether the cluster lacks or denies the list of its moves.
func (s *Snapshot) DeniesMoves() bool { return s.Hosted().Lacks(ListReassignmentsAPI) }

// HostedFactor returns the replication factor of a topic in a cluster that places replicas itself,
// or 0 if it is unknown. Such a cluster adds replicas whenever it moves some, and need not list its
// moves. So the smallest partition counts, and none that may be moving unseen.
func (s *Snapshot) HostedFactor(t *Topic) (factor int) {
	if s.NotOffered.Replicas {
		return 0
	}
	movesUnknown := s.MovesUnknown()
	for i := range t.Partitions {
		p := &t.Partitions[i]
		mayBeMoving := movesUnknown && len(p.OutOfSync()) > 0
		if n := len(p.Target()); !mayBeMoving && (factor == 0 || n < factor) {
			factor = n
		}
	}
	return factor
}
