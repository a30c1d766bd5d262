package review

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/plans"
)

// selector widens the scope of a Decision's plan for as long as the plan stays acceptable.
type selector struct {
	Decision
	makePlan func(d *config.Desired, scope plans.Scope) *plans.Plan
	desired  *config.Desired
	approved *plans.Approved
}

// admit adds as many candidates to the plan as it can.
func (s *selector) admit(candidates []plans.Address) {
	if len(candidates) == 0 {
		return
	}
	p := s.makePlan(s.desired, plans.Only(slices.Concat(s.Plan.Scope.Addresses, candidates)...))
	objections := s.objections(p)
	if len(objections) == 0 {
		s.Plan = p
		return
	}
	var suspects, rest []plans.Address
	for _, address := range candidates {
		if objections[address] != nil {
			suspects = append(suspects, address)
		} else {
			rest = append(rest, address)
		}
	}
	switch {
	case len(suspects) > 0:
		s.admit(rest)
		s.refuseOrPostpone(suspects)
	case len(rest) == 1:
		s.refuseOrPostpone(rest)
	default: // an error names no candidate, such as a full disk: bisect to find its cause
		s.admit(rest[:len(rest)/2])
		s.admit(rest[len(rest)/2:])
	}
}

// refuseOrPostpone plans the suspects without other addresses. It refuses those that still fail, and
// postpones the rest.
func (s *selector) refuseOrPostpone(suspects []plans.Address) {
	objections := s.objections(s.makePlan(s.desired, plans.Only(suspects...)))
	var cleared []plans.Address
	for _, address := range suspects {
		reasons := objections[address]
		if reasons == nil && len(suspects) == 1 {
			for _, other := range slices.Sorted(maps.Keys(objections)) {
				reasons = append(reasons, address.Words()+" cannot be applied: "+objections[other][0])
			}
		}
		if reasons != nil {
			s.Refused[address] = reasons
		} else {
			cleared = append(cleared, address)
		}
	}
	if len(cleared) < len(suspects) {
		s.admit(cleared) // they may have failed only because of the refused ones
	} else {
		s.Postponed = append(s.Postponed, cleared...)
	}
}

// objections returns why a plan cannot be applied, by address. Errors of the whole plan have
// the empty address.
func (s *selector) objections(p *plans.Plan) map[plans.Address][]string {
	objections := s.approved.Exceeded(p)
	for _, c := range plans.Unconfirmed(p) {
		if address := plans.TopicAddress(c.Topic); objections[address] == nil {
			objections[address] = []string{address.Words() + " would lose records, and its block does not have allow_data_loss = true"}
		}
	}
	maps.Copy(objections, topicErrors(p))
	for _, d := range p.Diagnostics {
		if d.Severity == config.SeverityError && d.Topic == "" {
			objections[""] = append(objections[""], sentence(d))
		}
	}
	return objections
}

// topicErrors returns the errors of single topics, by address.
func topicErrors(p *plans.Plan) map[plans.Address][]string {
	errs := map[plans.Address][]string{}
	for _, d := range p.Diagnostics {
		if address := plans.TopicAddress(d.Topic); d.Severity == config.SeverityError && d.Topic != "" {
			errs[address] = append(errs[address], fmt.Sprintf("%s has an error: %s", address.Words(), sentence(d)))
		}
	}
	return errs
}

// sentence returns the text of a diagnostic without its last full stop.
func sentence(d config.Diagnostic) string {
	return strings.TrimRight(d.Summary+". "+d.Detail, ". ")
}
