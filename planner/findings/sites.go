package findings

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file compares the site blocks with the racks of the cluster.

// BrokersWithoutSite returns a finding for each rack that is in no site, and one for the live brokers without a
// rack. It returns nil if no sites are declared. Brokers that are down and have no replicas do not count, so that
// a rack can be removed from its site block once it is empty.
func BrokersWithoutSite(d *config.Desired, s *state.Snapshot) []Finding {
	return brokersWithoutSite(&cluster{config: d, snapshot: s})
}

func brokersWithoutSite(c *cluster) (found []Finding) {
	sites := c.config.Sites
	if len(sites) == 0 {
		return nil
	}
	byRack := map[string][]state.BrokerID{} // The key "" has the live brokers without a rack.
	for i := range c.snapshot.Brokers {
		b := &c.snapshot.Brokers[i]
		if rack := c.rack(b); sites.Of(rack) == "" && c.mustBeInSite(b) {
			byRack[rack] = append(byRack[rack], b.ID)
		}
	}
	for _, rack := range slices.Sorted(maps.Keys(byRack)) {
		f := Finding{
			Code:    "rack_without_site",
			Source:  sites[0].Source,
			Summary: fmt.Sprintf("Rack %q does not belong to any site", rack),
			Detail: fmt.Sprintf("The rack contains %s. ballast places no replicas until it knows the site of every rack. "+
				"Add the rack to one of the site blocks: %s.", phrase.Brokers(byRack[rack]), phrase.List("%q", sites.Names())),
			subject: rack,
		}
		if rack == "" {
			f.Summary = "Brokers without a rack are in no site: " + phrase.List("%d", byRack[rack])
			f.Detail = "ballast places no replicas until it knows the site of every broker. " +
				"Set broker.rack on them, or remove the site blocks."
		}
		found = append(found, f)
	}
	return found
}

// mustBeInSite reports whether it is a problem if no site block has a broker's rack.
func (c *cluster) mustBeInSite(b *state.Broker) bool {
	if b.Alive {
		return true
	}
	if c.rack(b) == "" {
		// The broker is down, and its rack is neither reported nor declared. It may be in a site.
		return false
	}
	return slices.ContainsFunc(c.snapshot.Topics, func(t state.Topic) bool { return t.HasReplicasOn(b.ID) })
}

// emptySites returns a finding for each site in which the cluster has no broker. It reports nothing while a broker
// with an unknown rack is down, because that broker can be in any site.
func emptySites(c *cluster) (found []Finding) {
	hasBrokers := map[string]bool{}
	for i := range c.snapshot.Brokers {
		b := &c.snapshot.Brokers[i]
		if !b.Alive && c.rack(b) == "" {
			return nil
		}
		hasBrokers[c.site(b)] = true
	}
	for _, site := range c.config.Sites {
		if !hasBrokers[site.Name] {
			found = append(found, Finding{
				Code:    "site_without_brokers",
				Source:  site.Source,
				Summary: fmt.Sprintf("Site %q has no brokers", site.Name),
				Detail: fmt.Sprintf("No broker is in %s. Once one joins, plans copy a share of the replicas there. "+
					"To see that now, declare the brokers and run `ballast plan -what-if`.",
					phrase.NounAndList("rack", "%q", site.Racks)),
				subject: site.Name,
			})
		}
	}
	return found
}
