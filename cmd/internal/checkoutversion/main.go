// Command checkoutversion prints the version of this checkout, for the Makefile.
//
// It asks Git, because Go's own record counts any untracked file as a change, such as your values.yaml.
package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/version"
)

func main() {
	fmt.Println(readCommit(context.Background(), ".").Version())
}

// readCommit returns an unknown commit without Git or a repository.
func readCommit(ctx context.Context, folder string) version.Commit {
	git := func(args ...string) string {
		cmd := exec.CommandContext(ctx, "git", args...)
		cmd.Dir = folder
		out, _ := cmd.Output()
		return strings.TrimSpace(string(out))
	}
	revision, date, _ := strings.Cut(git("log", "-1", "--no-show-signature", "--format=%H %cI"), " ")
	at, _ := time.Parse(time.RFC3339, date)
	return version.Commit{
		Revision:   revision,
		Time:       at,
		IsReleased: version.IsReleased,
		IsModified: git("status", "--porcelain", "--untracked-files=no") != "",
	}
}
