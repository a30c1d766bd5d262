package command

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"ballast/config"
	"ballast/config/units"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file has the constructors of flags, and the flags that several commands share. Every flag can also be
// set by an environment variable.

// envVarsOf returns the environment variable of a flag: BALLAST_ and its name.
func envVarsOf(flag string) []string {
	return []string{"BALLAST_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))}
}

func boolFlag(name, usage string) *cli.BoolFlag {
	return &cli.BoolFlag{Name: name, Usage: usage, EnvVars: envVarsOf(name)}
}

func stringFlag(name, usage string) *cli.StringFlag {
	return &cli.StringFlag{Name: name, Usage: usage, EnvVars: envVarsOf(name)}
}

func withDefault(value string, f *cli.StringFlag) *cli.StringFlag {
	f.Value = value
	return f
}

func listFlag(name, usage string) *cli.StringSliceFlag {
	return &cli.StringSliceFlag{Name: name, Usage: usage, EnvVars: envVarsOf(name)}
}

func intFlag(name, usage string, value int) *cli.IntFlag {
	return &cli.IntFlag{Name: name, Usage: usage, Value: value, EnvVars: envVarsOf(name)}
}

func floatFlag(name, usage string, value float64) *cli.Float64Flag {
	return &cli.Float64Flag{Name: name, Usage: usage, Value: value, EnvVars: envVarsOf(name)}
}

func durationFlag(name, usage string) *cli.GenericFlag {
	return &cli.GenericFlag{Name: name, Usage: usage, Value: new(duration), EnvVars: envVarsOf(name)}
}

// hidden leaves a flag out of the short help and of completions. `ballast help -full COMMAND` shows it.
func hidden(flag cli.Flag) cli.Flag {
	// Each type of flag has this field, but the library has no method that sets it.
	reflect.ValueOf(flag).Elem().FieldByName("Hidden").SetBool(true)
	return flag
}

// timeLimitFlag returns a duration flag that refuses 0, because 0 would turn the limit off.
func timeLimitFlag(name, usage string) cli.Flag {
	f := durationFlag(name, usage)
	f.Action = func(c *cli.Context, _ any) error {
		if c.Duration(name) == 0 {
			return fail("Invalid -"+name, "Use a time above 0. For no limit, leave out the flag.")
		}
		return nil
	}
	return f
}

// duration is the value of a flag such as "90s" or "7d". Read it with cli.Context.Duration, which parses the result of
// String, and returns 0 for "".
type duration time.Duration

func (d *duration) Set(text string) error {
	parsed, err := units.ParseDuration(text)
	*d = duration(parsed)
	return err
}

// String returns "" for 0, so that the help shows no default.
func (d *duration) String() string {
	if d == nil || *d == 0 {
		return ""
	}
	return time.Duration(*d).String()
}

// withCheck makes a flag refuse the values for which check returns an error.
func withCheck(f *cli.StringFlag, check func(string) error) cli.Flag {
	f.Action = func(_ *cli.Context, text string) error {
		if text == "" {
			return nil
		}
		if err := check(text); err != nil {
			return fail("Invalid -"+f.Name+" "+strconv.Quote(text), "%v", err)
		}
		return nil
	}
	return f
}

// choiceFlag is a flag with a list of valid values, which shell completion offers.
type choiceFlag struct {
	*cli.StringFlag
	valid []string
}

// oneOf makes a flag accept only the given values.
func oneOf(f *cli.StringFlag, valid ...string) cli.Flag {
	f.Action = func(_ *cli.Context, text string) error { return checkChoice(f.Name, text, valid) }
	return &choiceFlag{StringFlag: f, valid: valid}
}

func checkChoice(flag, text string, valid []string) error {
	if text == "" || slices.Contains(valid, text) {
		return nil
	}
	return fail("Invalid -"+flag+" "+strconv.Quote(text),
		"%sUse %s.", phrase.DidYouMeanAs("%s", text, valid), english.WordSeries(valid, "or"))
}

// between makes a flag accept only the numbers from least to most.
func between(least, most int, f *cli.IntFlag) cli.Flag {
	f.Action = func(_ *cli.Context, n int) error {
		if n < least || n > most {
			return fail("Invalid -"+f.Name, "Use a number from %d to %d, not %d.", least, most, n)
		}
		return nil
	}
	return f
}

// configFlags adds -cluster, -var and -var-file, which every command that reads a configuration has.
func configFlags(flags ...cli.Flag) []cli.Flag {
	return append(flags,
		stringFlag("cluster", "use the cluster block with the label `NAME`, if there are several"),
		listFlag("var", "set a configuration variable, as `NAME=VALUE` (repeatable)"),
		listFlag("var-file", "read variables from `FILE` (repeatable)"))
}

// clusterFlags adds the flags of commands that use a cluster.
func clusterFlags(flags ...cli.Flag) []cli.Flag {
	bootstrap := stringFlag("bootstrap", "connect to `HOST:PORT,…` instead of the configured brokers")
	return configFlags(append(flags, bootstrap, commandConfigFlag())...)
}

// writeFlags adds the flags of commands that ask for confirmation, and then write to a cluster.
func writeFlags(flags ...cli.Flag) []cli.Flag {
	return lockFlags(append(flags, boolFlag("auto-approve", "write to the cluster without asking for confirmation"))...)
}

// pauseFlags adds the flags of pause and unpause. Scripts pass -auto-approve to each command that writes, and a pause
// must not fail over that during an incident.
func pauseFlags(flags ...cli.Flag) []cli.Flag {
	return lockFlags(append(flags, boolFlag("auto-approve", "run as without this flag: the command never asks"))...)
}

// lockFlags adds the flags of commands that take the journal's lock.
func lockFlags(flags ...cli.Flag) []cli.Flag {
	return clusterFlags(append(flags,
		localJournalFlag(),
		durationFlag("lock-timeout", "wait up to `TIME` (such as 10m) for another run to end"),
		oneOf(withDefault(formatText, stringFlag("log-format", "write progress to standard error as `FORMAT`: text or json")),
			formatText, formatJSON))...)
}

func fullFlag() cli.Flag { return boolFlag("full", "show full lists and tables") }

func jsonFlag() cli.Flag {
	f := boolFlag("json", "print JSON")
	f.Action = checkJSONFlag
	return f
}

// checkJSONFlag refuses -json together with another -format, unless formatOf can tell which of the two wins.
func checkJSONFlag(c *cli.Context, wantsJSON bool) error {
	format := c.String("format")
	wantsOtherFormat := format != "" && format != formatJSON
	if !wantsJSON || !wantsOtherFormat {
		return nil
	}
	if overrides(c, "json", "format") || overrides(c, "format", "json") {
		return nil // The flag on the command line wins over the one from the environment.
	}
	return fail("-json and -format "+strconv.Quote(format)+" cannot be used together", "Leave out one of them.")
}

func quietFlag() cli.Flag { return boolFlag("quiet", "show only warnings and the summary") }

// targetUsage ends the help of -target in every command that has the flag.
const targetUsage = "`ADDRESS`, such as topic.NAME[:SETTING], team.NAME, broker.ID or balance; " +
	"* matches any text (repeatable)"

func targetFlag(verb string) cli.Flag {
	f := listFlag("target", verb+" only "+targetUsage)
	f.Action = checkPastedCluster
	return f
}

// pastedCluster matches the -cluster flag of a pasted command. Its group 1 is the label.
var pastedCluster = regexp.MustCompile(`(?:^|\s)--?cluster[\s=]+'?([^\s']+)`)

// checkPastedCluster refuses a value of -target that is a command for another cluster. See withoutFlags.
func checkPastedCluster(c *cli.Context, values []string) error {
	for _, match := range pastedCluster.FindAllStringSubmatch(strings.Join(values, "\n"), -1) {
		isOnlyCluster := slices.Equal(config.ClusterNames(pathArgument(c)), match[1:])
		if match[1] != c.String("cluster") && !isOnlyCluster {
			return fail("The command in -target is for cluster "+strconv.Quote(match[1]),
				"Nothing was changed. Choose that cluster for this run, or paste only the targets.")
		}
	}
	return nil
}

func snapshotFlag() cli.Flag {
	return stringFlag("snapshot", "read the snapshot in `FILE` instead of a cluster")
}

func maxSnapshotAgeFlag() cli.Flag {
	return timeLimitFlag("max-snapshot-age", "refuse a snapshot older than `AGE`, such as 24h")
}

func configDirFlag() cli.Flag {
	return stringFlag("config", "read the configuration in `DIR` if a PLAN_FILE is given (default: .)")
}

// These are the values of -format.
const (
	formatText     = "text"
	formatMarkdown = "markdown"
	formatHTML     = "html"
	formatJSON     = "json"
)

func planFormatFlag() cli.Flag {
	const usage = "print the plan as `FORMAT`: text, markdown (for a pull request), html (one page) or json"
	return oneOf(stringFlag("format", usage), formatText, formatMarkdown, formatHTML, formatJSON)
}

// formatOf returns the format that -format and -json ask for.
func formatOf(c *cli.Context) string {
	switch {
	case c.Bool("json") && !overrides(c, "format", "json"):
		return formatJSON
	case c.String("format") != "":
		return c.String("format")
	}
	return formatText
}

// splitList splits a comma-separated list such as topic.a,topic.b.
func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// targetStart is a regular expression for the start of any address of -target, such as "topic." or "balance".
var targetStart = strings.Join(lists.Map(plans.TargetPrefixes(), prefixPattern), "|")

// nextTarget matches commas or spaces, followed by the start of an address or by the end of the text. Its group 1 is
// that start, such as "topic.", and is empty at the end of the text.
var nextTarget = regexp.MustCompile(`[,\s]+(` + targetStart + `|$)`)

// prefixPattern returns the regular expression for the start of one kind of address. A prefix that ends in a dot,
// such as "topic.", can have any text after it. Any other prefix, such as "balance", must be a whole word.
func prefixPattern(prefix string) string {
	if strings.HasSuffix(prefix, ".") {
		return regexp.QuoteMeta(prefix)
	}
	return prefix + `\b`
}

// targets returns the addresses of -target. A single value, such as that of BALLAST_TARGET, can hold several
// of them.
func targets(c *cli.Context) []string {
	var all []string
	for _, value := range c.StringSlice("target") {
		all = append(all, splitTargets(withoutFlags(value))...)
	}
	return all
}

// pastedTarget matches a -target flag as ballast prints it. Its group 1 is the address, as phrase.ShellWord quotes it.
var pastedTarget = regexp.MustCompile(`(?:^|\s)--?target[\s=]+((?:'\w[^']*'|\w)(?:'[^']*'|\\'|[^\s'])*)`)

// withoutFlags turns "-target A -target B" into a list of A and B, because people paste the advice of drift into the
// input of a CI job. Of a whole command, it keeps only the targets.
func withoutFlags(value string) string {
	var addresses []string
	for _, match := range pastedTarget.FindAllStringSubmatch(value, -1) {
		addresses = append(addresses, strings.NewReplacer(`\'`, "'", "'", "").Replace(match[1]))
	}
	if len(addresses) == 0 {
		return value
	}
	if rest := strings.TrimSpace(pastedTarget.ReplaceAllString(value, "")); !strings.HasPrefix(rest, "ballast apply") {
		addresses = append(addresses, rest)
	}
	return strings.Join(addresses, "\n")
}

// splitTargets splits one value of -target at commas and spaces. However, the name of a principal can contain commas
// and spaces itself, as in User:CN=app,OU=eu. Such a name always has a colon. So an address with a colon ends only
// where a known prefix, such as "topic.", starts the next address.
func splitTargets(value string) (addresses []string) {
	// Start a new line at each known prefix, and drop the separators: "topic.a, team.b," becomes "topic.a\nteam.b\n".
	lines := nextTarget.ReplaceAllString(value, "\n$1")
	for line := range strings.Lines(lines) {
		if strings.Contains(line, ":") {
			addresses = append(addresses, strings.TrimSpace(line))
		} else {
			addresses = append(addresses, splitList(line)...)
		}
	}
	return addresses
}

// checkSource refuses flags that mix a snapshot file with a live cluster. BALLAST_BOOTSTRAP in the environment
// does not conflict with -snapshot.
func checkSource(c *cli.Context) error {
	snapshotSetting := "BALLAST_SNAPSHOT"
	if given(c, "snapshot") {
		snapshotSetting = "-snapshot"
	}
	switch {
	case c.String("snapshot") != "" && given(c, "bootstrap"):
		return fail(snapshotSetting+" and -bootstrap cannot be used together",
			"Use one of them: a snapshot replaces the live cluster.")
	case c.String("snapshot") != "" && given(c, "command-config"):
		return fail(snapshotSetting+" and -command-config cannot be used together",
			"Use one of them: a snapshot replaces the live cluster.")
	case given(c, "max-snapshot-age") && c.String("snapshot") == "":
		return fail("-max-snapshot-age needs -snapshot",
			"The age limit applies only to a snapshot file. Add -snapshot FILE, or leave out the limit.")
	}
	return nil
}

func commandConfigFlag() cli.Flag {
	return stringFlag("command-config", "connect using the Kafka client properties in `FILE`")
}

func localJournalFlag() cli.Flag {
	return stringFlag("local-journal",
		"use a journal in `DIR` instead of the configured one; its lock works only on this machine")
}

func trafficFlag() cli.Flag {
	return stringFlag("traffic", "measure traffic over `PERIOD`: "+
		`"day" (the last 24 hours), a duration such as 60s (a live sample), or "none"`)
}
