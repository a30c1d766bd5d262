package main

import (
	"strconv"
	"strings"
	"text/template"

	"github.com/urfave/cli/v2"
)

func completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "generate shell completions",
		UsageText: "ballast completion bash|zsh|fish",
		Description: "Examples:\n" +
			"  source <(ballast completion bash)\tfor this shell\n" +
			"  ballast completion zsh > ~/.zfunc/_ballast\n" +
			"  ballast completion fish > ~/.config/fish/completions/ballast.fish",
		Before: requireArgs(1, 1),
		Action: func(c *cli.Context) error {
			script := completions.Lookup(c.Args().First())
			if script == nil {
				return fail("Unknown shell "+strconv.Quote(c.Args().First()), "Use bash, zsh or fish.")
			}
			return script.Execute(c.App.Writer, c.App.Commands)
		},
	}
}

// completions are the scripts of the shells, for all commands and their flags.
var completions = template.Must(template.New("").Funcs(template.FuncMap{
	"zsh":  strings.NewReplacer("`", "", "'", `'\''`, "[", `\[`, "]", `\]`, ":", `\:`).Replace,
	"fish": strings.NewReplacer("`", "", `\`, `\\`, "'", `\'`).Replace,
}).Parse(`
{{- define "bash"}}# bash completion for ballast
_ballast() {
  local cur=${COMP_WORDS[COMP_CWORD]} flags=
  if [ "$COMP_CWORD" -eq 1 ]; then
    COMPREPLY=($(compgen -W "{{range .}}{{.Name}} {{end}}" -- "$cur"))
    return
  fi
  case ${COMP_WORDS[1]} in
  help) flags="{{range .}}{{.Name}} {{end}}" ;;
{{- range .}}
  {{.Name}}) flags="{{range .VisibleFlags}}-{{index .Names 0}} {{end}}" ;;
{{- end}}
  esac
  if [[ $cur == -* || ${COMP_WORDS[1]} == help ]]; then
    COMPREPLY=($(compgen -W "$flags" -- "$cur"))
  else
    COMPREPLY=($(compgen -f -- "$cur"))
  fi
}
complete -o filenames -F _ballast ballast
{{end}}

{{- define "zsh"}}#compdef ballast
_ballast() {
  local -a commands
  commands=(
{{- range .}}
    '{{.Name}}:{{zsh .Usage}}'
{{- end}}
  )
  if (( CURRENT == 2 )); then
    _describe command commands
    return
  fi
  shift words
  (( CURRENT-- ))
  case $words[1] in
{{- range .}}
    {{.Name}}) _arguments{{range .VisibleFlags}} '-{{index .Names 0}}[{{zsh .GetUsage}}]{{if .TakesValue}}:value:_files{{end}}'{{end}} '*:file:_files' ;;
{{- end}}
  esac
}
compdef _ballast ballast
{{end}}

{{- define "fish"}}# fish completion for ballast
{{range $c := .}}complete -c ballast -f -n __fish_use_subcommand -a {{.Name}} -d '{{fish .Usage}}'
{{range .VisibleFlags}}complete -c ballast -n '__fish_seen_subcommand_from {{$c.Name}}' -o {{index .Names 0}}{{if .TakesValue}} -r{{end}} -d '{{fish .GetUsage}}'
{{end}}{{end}}{{end}}`))
