package main

import (
	"os"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
)

func main() {
	os.Exit(cli.Main())
}
