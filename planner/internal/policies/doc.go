// Package policies gives a finished plan to the policy blocks of a configuration. It decides which
// policies apply, and fills their variables topic, change and plan.
package policies
