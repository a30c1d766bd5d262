package workflow

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/workflow/files"
)

// Validation is the result of Validate.
type Validation struct {
	// Dir is the configuration's top folder. The files of diagnostics are relative to it.
	Dir string
	// Team is the team whose folder was given, or "". The folders of other teams are then not checked.
	Team string
	// Declared has one entry for each checked cluster for which the files can be evaluated.
	Declared []*config.Desired
	// Diagnostics has each problem once, in the order of the files.
	Diagnostics []diag.Diagnostic
	// Loaded can print the diagnostics with their lines.
	Loaded *config.Loaded
}

// Validate checks everything that needs no connection, for the chosen cluster or else for all clusters. In a
// team's folder, it checks that folder together with the top folder. It reads no secrets, because it runs on
// pull requests that nobody has reviewed yet.
func Validate(options Options) Validation {
	o := options.Config
	o.Offline = true
	v := Validation{}
	v.Dir, v.Team = topFolderOf(options.Dir)
	if v.Team != "" {
		o.Only.Team = func(t *config.Team) bool { return t.Name == v.Team }
	}
	v.Loaded = loadDir(v.Dir, o)
	if o.Cluster == "" && len(v.Loaded.Clusters) > 1 {
		// A load evaluates the files for only one cluster. The load above had none to choose, so it supplies only the
		// labels of the clusters and the text of the files.
		v.check(v.loadEachCluster(o))
	} else {
		v.check([]*config.Loaded{v.Loaded})
	}
	v.checkTeamIsDeclared()
	return v
}

// loadEachCluster loads the configuration once for each of v.Loaded.Clusters, in that order. It adds the files of these
// loads to v.Loaded, so that v.Loaded can print the diagnostics of all clusters.
func (v *Validation) loadEachCluster(o config.Options) (loads []*config.Loaded) {
	for _, label := range v.Loaded.Clusters {
		o.Cluster = label
		loaded := loadDir(v.Dir, o)
		v.Loaded.AddFilesOf(loaded)
		loads = append(loads, loaded)
	}
	return loads
}

// check collects the problems of one load, or of one load per cluster in the order of v.Loaded.Clusters.
func (v *Validation) check(loads []*config.Loaded) {
	hasSeveralClusters := len(loads) > 1
	var found diag.Set
	// clustersOf maps the key of a diagnostic to the clusters that have it.
	clustersOf := map[string][]string{}
	for i, loaded := range loads {
		diags := loaded.Diagnostics
		if loaded.Desired != nil {
			v.Declared = append(v.Declared, loaded.Desired)
			diags = slices.Concat(diags, loaded.Desired.CheckDeclared())
		}
		for _, d := range diags {
			if isVoidGlob := d.Code == config.CodePolicyUnused; isVoidGlob {
				d.Severity = diag.SeverityError // It is a warning only so that it stops no repair.
			}
			found.Add(d)
			if hasSeveralClusters {
				clustersOf[d.Key()] = append(clustersOf[d.Key()], v.Loaded.Clusters[i])
			}
		}
	}
	v.Diagnostics = found.Sorted()
	// A diagnostic names its clusters only if some clusters do not have it.
	for i, d := range v.Diagnostics {
		if clusters := clustersOf[d.Key()]; hasSeveralClusters && len(clusters) < len(loads) {
			v.Diagnostics[i].Clusters = clusters
		}
	}
}

// checkTeamIsDeclared adds an error if v.Team has no team block. The team's folder is then never read, so it would
// seem valid whatever it contains.
func (v *Validation) checkTeamIsDeclared() {
	if len(v.Declared) == 0 {
		return // The files could not be evaluated, so the declared teams are unknown.
	}
	hasTeam := func(d *config.Desired) bool { return declaresTeam(d, v.Team) }
	if v.Team == "" || slices.ContainsFunc(v.Declared, hasTeam) {
		return
	}
	summary := "Team " + phrase.Quote(v.Team) + " is not declared"
	detail := "ballast reads only the folders of declared teams. " +
		fmt.Sprintf("To declare this team, add this block to a file in %s: team %q { topics = […] }", v.Dir, v.Team)
	v.Diagnostics = append(v.Diagnostics, diag.ErrorAt("file_not_read", summary, detail, diag.Source{}.Range()))
}

// topFolderOf returns the top folder and the team's name if dir is within a configuration's folder
// teams/NAME. For any other directory, it returns dir and "".
//
// The top folder is a relative path if dir is. For example, in the working directory /repo/teams/shop/topics, the
// results for "." are "../../.." and "shop".
func topFolderOf(dir string) (top, team string) {
	folder, err := filepath.Abs(dir)
	if err != nil {
		return dir, ""
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return dir, ""
	}
	// Walk up from dir, and test whether each folder is TOP/teams/TEAM. The path folder is absolute, so that it has the
	// names to test. The path top always points two levels above folder.
	top = filepath.Join(dir, "..", "..")
	for folder != filepath.Dir(folder) {
		team = filepath.Base(folder)
		parent := filepath.Dir(folder)
		isTeamFolder := filepath.Base(parent) == "teams" && files.HasConfiguration(top)
		if isTeamFolder && !isIndependent(dir, top, team) {
			return top, team
		}
		folder = parent
		top = filepath.Join(top, "..")
	}
	return dir, ""
}

// isIndependent reports whether dir is a separate configuration, although it lies within top/teams/TEAM. That is so if
// dir has its own cluster block, and the top folder does not declare the team for any cluster.
func isIndependent(dir, top, team string) bool {
	hasClusterBlock := len(config.ClusterNames(dir)) > 0
	return hasClusterBlock && !config.MayDeclareTeam(top, team)
}

func declaresTeam(d *config.Desired, name string) bool {
	return slices.ContainsFunc(d.Teams, func(t config.Team) bool { return t.Name == name })
}

// refuseTeamFolder returns an error for a team's folder. Used alone, it would lack the defaults and policies of
// its top folder.
func refuseTeamFolder(dir string) error {
	top, team := topFolderOf(dir)
	if team == "" {
		return nil
	}
	return diag.FailAt(diag.Source{}, "no_configuration", fmt.Sprintf("Directory %q is a folder of team %q", dir, team),
		"Pass the configuration's top folder instead: %s", phrase.ShellWord(top))
}
