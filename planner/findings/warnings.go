package findings

import (
	"ballast/config"
	"ballast/config/diag"
)

// Warnings converts the findings of a plan. Those about the same edit become one warning, which keeps all their
// codes. A finding that the configuration turns off stays apart, so that it takes no other with it.
func Warnings(found []Finding, ignored config.IgnoredWarnings) (warnings []diag.Diagnostic) {
	byEdit := map[[2]string]int{}
	for _, f := range found {
		if f.edit != "" && !ignored.Has(f.Code, f.Topic()) {
			edit := [2]string{string(f.Address), f.edit}
			if i, exists := byEdit[edit]; exists {
				warnings[i].OtherCodes = append(warnings[i].OtherCodes, f.Code)
				continue
			}
			byEdit[edit] = len(warnings)
		}
		warnings = append(warnings, f.Warning())
	}
	return warnings
}
