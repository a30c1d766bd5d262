package merge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// Somebody tidies principals.hcl into a subfolder. The forge shows a harmless rename, but the merge revokes every ACL
// of that file. So a review fails if a pull request both removes declarations, and adds blocks to an unread file.
// A job does not refuse such a commit, because that would stop all later merges.

// CodeFileNotRead is the code of the diagnostics about a file that ballast does not read.
const CodeFileNotRead = "file_not_read"

// UnreadFiles has the blocks of files that no configuration reads, by the file's path in the repository.
type UnreadFiles map[string][]hclfile.Header

// checkMovedBlocks adds an error if declarations seem to have moved into a file that is not read. That error comes
// first, because it is often the cause of the others.
func (r *reviewer) checkMovedBlocks(pr *PullRequest) {
	base := pr.Base.latest()
	if base == nil || pr.Unread == nil {
		return
	}
	isLost := surplus(base.headers(), pr.Head.headers())
	if len(isLost) == 0 && !slices.ContainsFunc(r.plan.Review.Keys, removesDeclaration) {
		return
	}
	before, after := pr.Unread(base)
	isAdded := surplus(after, before)
	var files []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		// Elsewhere in the repository, a file can belong to another tool. So there, it must have a block that was lost.
		inDir, isInside := pr.Head.PathInDir(name)
		if slices.ContainsFunc(after[name], func(h hclfile.Header) bool { return isAdded[h] && (isInside || isLost[h]) }) {
			files = append(files, inDir)
		}
	}
	if len(files) == 0 {
		return
	}
	isNamed := lists.Set(files)
	others := slices.DeleteFunc(r.plan.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Code == CodeFileNotRead && isNamed[d.File]
	})
	r.plan.Diagnostics = slices.Insert(others, 0, movedBlocksError(files, pr.Head.Desired.Teams))
}

func removesDeclaration(k plans.KeyChange) bool {
	return k.Before != "" && (k.After == "" || k.After == k.Show(plans.Absent))
}

// headers returns the blocks of the files that the version reads, by file.
func (v *Version) headers() map[string][]hclfile.Header {
	byFile := map[string][]hclfile.Header{}
	for _, name := range v.Desired.Files {
		byFile[name] = hclfile.Headers(name, v.Text(name))
	}
	return byFile
}

// surplus returns the headers that occur more often in some files than in others.
func surplus(files, others map[string][]hclfile.Header) map[hclfile.Header]bool {
	unmatched, isSurplus := map[hclfile.Header]int{}, map[hclfile.Header]bool{}
	for _, headers := range others {
		for _, h := range headers {
			unmatched[h]++
		}
	}
	for _, headers := range files {
		for _, h := range headers {
			if unmatched[h]--; unmatched[h] < 0 {
				isSurplus[h] = true
			}
		}
	}
	return isSurplus
}

// movedBlocksError returns the error for one or more files, whose paths are relative to the configuration.
func movedBlocksError(files []string, teams []config.Team) diag.Diagnostic {
	fix := "Move the blocks back."
	hasFile := func(t config.Team) bool { return strings.HasPrefix(files[0], t.Folder()) }
	if strings.HasPrefix(files[0], hclfile.TeamsFolder) && !slices.ContainsFunc(teams, hasFile) {
		fix = "Move the blocks back, or declare the team."
	}
	detail := "This pull request also removes declarations from the files that are read. " +
		"ballast reads only the *.hcl files in its top folder, and in teams/NAME/ if you declare that team.\n" +
		fix + " If you mean to remove them, delete the file."
	if len(files) > 1 {
		detail += "\nThe same applies to " + phrase.List("%q", files[1:]) + "."
	}
	return diag.Diagnostic{
		Severity: diag.SeverityError,
		Code:     CodeFileNotRead,
		Summary:  fmt.Sprintf("File %q is not read, so its blocks have no effect", files[0]),
		Detail:   detail,
	}
}
