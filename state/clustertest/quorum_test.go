package clustertest_test

// quorum checks that the controllers are voters, and that none of the brokers is.
func quorum(s *suite) {
	voters, err := s.Cluster.Voters(s.ctx)
	s.must(err)
	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	if (len(voters) == 0) != s.ZooKeeper {
		s.Errorf("the voters are %v", voters)
	}
	for _, v := range voters {
		if snap.Broker(v.ID) != nil || !v.CaughtUp {
			s.Errorf("voter %+v is a broker, or lags", v)
		}
	}
}
