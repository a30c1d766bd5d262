package sandbox

// StoredBytes returns how much of maxStoredBytes is in use.
func (s *Sandbox) StoredBytes() int64 {
	c, unlock := s.lock()
	defer unlock()
	return c.storedBytes
}
