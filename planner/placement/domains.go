package placement

import (
	"slices"

	"ballast/state"
)

// Domains numbers the failure domains of a cluster: its racks, and the sites that contain them. Lists
// of bounds and of counts have an entry for each domain, in this order:
//
//   - each rack, under its own index,
//   - the brokers without a rack, which count as one more rack,
//   - each site,
//   - the racks in no site, which count as one more site. If there are no sites, it has every rack.
type Domains struct {
	// siteOf is indexed by rack. It has the domain number of the site that contains the rack.
	siteOf []int16
	sites  []site
}

// site is the domain of a site, and the racks in it.
type site struct {
	domain int16
	racks  []int16
}

// NewDomains returns the domains of a cluster with the given number of racks. The second argument lists
// the racks of each site.
func NewDomains(racks int, sites [][]int16) *Domains {
	d := &Domains{siteOf: make([]int16, racks+1), sites: make([]site, len(sites)+1)}
	for i := range d.sites {
		d.sites[i].domain = int16(racks + 1 + i)
	}
	for rack := range int16(racks + 1) {
		i := slices.IndexFunc(sites, func(inSite []int16) bool { return has(inSite, rack) })
		if i < 0 {
			i = len(sites) // The extra site has the racks that are in no site.
		}
		d.siteOf[rack] = d.sites[i].domain
		d.sites[i].racks = append(d.sites[i].racks, rack)
	}
	return d
}

// Len returns the number of domains.
func (d *Domains) Len() int { return len(d.siteOf) + len(d.sites) }

// NoRack returns the domain of the brokers without a rack. Lower domains are racks, and higher ones are sites.
func (d *Domains) NoRack() int16 { return int16(len(d.siteOf) - 1) }

// isSite reports whether a domain is a site, and not a rack.
func (d *Domains) isSite(domain int16) bool { return domain > d.NoRack() }

// SiteOf returns the domain of a rack's site.
func (d *Domains) SiteOf(rack int16) int16 { return d.siteOf[rack] }

// Add adds n to the counts of a rack and of its site.
func (d *Domains) Add(counts []int16, rack, n int16) {
	counts[rack] += n
	counts[d.siteOf[rack]] += n
}

// Bound is the fewest and the most replicas of a partition that a domain can hold.
type Bound struct{ Min, Max int16 }

// Exactly returns the bound that allows only one number of replicas.
func Exactly(replicas int16) Bound { return Bound{Min: replicas, Max: replicas} }

// Allows reports whether a domain can hold a number of replicas.
func (b Bound) Allows(replicas int16) bool { return b.Min <= replicas && replicas <= b.Max }

// Including widens a bound so that it allows a number of replicas.
func (b Bound) Including(replicas int16) Bound {
	return Bound{Min: min(b.Min, replicas), Max: max(b.Max, replicas)}
}

// Split divides a domain's bound evenly among a number of parts, such as the racks of a site, and
// returns the bound of each part. For example, a site with 4 or 5 replicas in three racks has 1 or 2
// in each rack.
func (b Bound) Split(parts int) Bound {
	least, _ := state.EvenSpread(int(b.Min), parts)
	_, most := state.EvenSpread(int(b.Max), parts)
	return Bound{Min: int16(least), Max: int16(most)}
}

// Unbounded returns bounds that allow any placement of rf replicas.
func (d *Domains) Unbounded(rf int16) []Bound { return slices.Repeat([]Bound{{Max: rf}}, d.Len()) }

// EvenBounds returns the bounds that spread rf replicas evenly over the sites, and evenly over the
// racks within each site. brokersIn has the number of usable brokers in each domain. The replicas
// are divided only among the racks and sites that have usable brokers.
//
// For example, two sites have two racks each, and rf is 3. Each site then gets the bound 1 to 2, and each rack 0 to 1.
//
// Two kinds of domains have no usable brokers:
//   - A site without any stays unbounded, and so do its racks.
//   - A rack without any, in a site that has some, gets the same bound as the other racks of that site. Its minimum may
//     be out of reach, so the caller must adjust that bound. For example, Topic.Bounds lifts it for SpreadEven.
func (d *Domains) EvenBounds(rf int16, brokersIn []int16) []Bound {
	usableSites := 0
	for _, s := range d.sites {
		if d.countUsableRacks(s, brokersIn) > 0 {
			usableSites++
		}
	}
	bounds := d.Unbounded(rf)
	for _, s := range d.sites {
		usableRacks := d.countUsableRacks(s, brokersIn)
		if usableRacks == 0 {
			continue
		}
		inSite := Exactly(rf).Split(usableSites)
		// A single usable site stays unbounded, because there is no spread over sites to enforce. Its bound would be
		// exactly rf, which would forbid every replica outside of that site.
		if usableSites > 1 {
			bounds[s.domain] = inSite
		}
		for _, rack := range s.racks {
			if rack != d.NoRack() {
				bounds[rack] = inSite.Split(usableRacks)
			}
		}
	}
	return bounds
}

// countUsableRacks returns how many racks of a site have usable brokers. The brokers without a rack take no part in the
// spread over racks, so NoRack does not count.
func (d *Domains) countUsableRacks(s site, brokersIn []int16) (n int) {
	for _, rack := range s.racks {
		if brokersIn[rack] > 0 && rack != d.NoRack() {
			n++
		}
	}
	return n
}

// fitsOneMore reports whether a partition can have one more replica in a rack. The new replica must exceed no maximum,
// and must leave enough of the rf replicas to meet every minimum. inRack has the partition's replicas so far, by rack.
//
// For example, rf is 3, and each of three racks needs at least one replica. A second replica in rack 0 does not fit,
// whatever the maximum of that rack is: the partition would need 2 + 1 + 1 replicas.
func (d *Domains) fitsOneMore(bounds []Bound, rf int, inRack []int16, rack int16) bool {
	// needed is the fewest replicas that the partition can end up with: those so far, the new one, and those that
	// the minimums of racks and sites still ask for.
	needed := 0
	for _, s := range d.sites {
		neededInSite := 0
		for _, r := range s.racks {
			n := inRack[r]
			if r == rack {
				n++
			}
			if n > bounds[r].Max {
				return false
			}
			neededInSite += int(max(n, bounds[r].Min))
		}
		if neededInSite > int(bounds[s.domain].Max) {
			return false
		}
		needed += max(neededInSite, int(bounds[s.domain].Min))
	}
	return needed <= rf
}
