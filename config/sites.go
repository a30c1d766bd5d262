package config

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/internal/phrase"
)

// Site is a group of racks that can fail together, such as a data center of a stretch cluster.
type Site struct {
	Name string
	// Racks are sorted. A rack belongs to at most one site.
	Racks  []string
	Source diag.Source `json:"-"`
}

// Sites are the site blocks of a configuration, sorted by name.
type Sites []Site

// Of returns the name of the site that has a rack, or "".
func (all Sites) Of(rack string) string {
	for _, site := range all {
		if _, found := slices.BinarySearch(site.Racks, rack); found {
			return site.Name
		}
	}
	return ""
}

// Named returns the site with the given name, or nil.
func (all Sites) Named(name string) *Site {
	i, found := slices.BinarySearchFunc(all, name, func(s Site, name string) int { return strings.Compare(s.Name, name) })
	if !found {
		return nil
	}
	return &all[i]
}

// Names returns the names of the sites.
func (all Sites) Names() (names []string) {
	for _, site := range all {
		names = append(names, site.Name)
	}
	return names
}

// readSites reads the site blocks. It cannot report racks that are in no site, because only a plan knows the
// cluster's racks.
func (l *loader) readSites() (sites Sites) {
	siteOf := map[string]*Site{}
	for _, syntax := range l.uniqueBlocks("site") {
		b := l.open(syntax, l.ctx)
		site := &Site{Name: syntax.Labels[0], Source: sourceOf(syntax.DefRange)}
		if site.Name == "" {
			b.fail("invalid_name", "Empty name of a site",
				`Give it a name, for instance: site "east" { … }`, syntax.LabelRanges[0])
			continue
		}
		read(b, "racks", &site.Racks, asNames)
		// Racks is also nil if the attribute is invalid. In that case, read has reported an error and set b.failed.
		if site.Racks == nil && !*b.failed {
			b.fail("missing_attribute", "Site "+phrase.Quote(site.Name)+" has no racks",
				`List them, for instance: racks = ["e1", "e2"]`, syntax.DefRange)
		}
		slices.Sort(site.Racks)
		for _, rack := range site.Racks {
			if first := siteOf[rack]; first != nil {
				detail := fmt.Sprintf("Site %s (%s) already lists this rack. Remove the rack from one of the two sites.",
					phrase.Quote(first.Name), first.Source.Place())
				b.fail("rack_in_two_sites", "Rack "+phrase.Quote(rack)+" is in two sites", detail, b.expression("racks").Range())
				break // One such error per block is enough.
			}
			siteOf[rack] = site
		}
		sites = append(sites, *site)
	}
	slices.SortFunc(sites, func(a, b Site) int { return strings.Compare(a.Name, b.Name) })
	return sites
}
