package settings

import (
	"ballast/apply/temporary"
)

const (
	VerifyEvery    = verifyEvery
	ReleaseEvery   = releaseEvery
	RestoreTimeout = restoreTimeout
)

func (s *Settings) Track(wanted temporary.Wanted) { s.track(wanted) }
