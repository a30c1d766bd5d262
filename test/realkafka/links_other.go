//go:build !linux

package realkafka

import "errors"

func (namespace) enter() error { return errors.ErrUnsupported }
