package command

import (
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/planner/plans"
	"ballast/workflow"
	"ballast/workflow/forge"
	"ballast/workflow/merge"
)

// This file has the flag -comment of plan and apply.

func commentFlag(usage string) cli.Flag {
	return boolFlag("comment", usage+" (needs GITHUB_TOKEN, GITEA_TOKEN or GITLAB_TOKEN)")
}

func postReview(c *cli.Context, o workflow.Options, p *plans.Plan) error {
	plan := forge.Comment{Text: render.PlanComment(p, time.Now(), textOptions(c)), IsOptional: !render.NeedsComment(p)}
	return workflow.PostReview(c.Context, o, programOf(c).forgeEnv, plan)
}

// resultComments returns nil without -comment.
func resultComments(c *cli.Context) *workflow.Comments {
	if !c.Bool("comment") {
		return nil
	}
	return &workflow.Comments{
		Env:         programOf(c).forgeEnv,
		LockWait:    programOf(c).ForgeLockWait,
		RequestWait: programOf(c).ForgeRequestWait,
		Render: func(in workflow.Invocation, job workflow.Applied, own merge.Result) string {
			o := textOptions(c)
			o.CompleteRemedy = in.Complete
			return render.ResultComment(outcomeOf(c, job), own, o)
		},
	}
}
