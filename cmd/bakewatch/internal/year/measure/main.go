// Command measure prints what a start, a report and a list cost with a year of deployments, and with a tenth of them.
// It counts CPU time, which a busy machine distorts little. It needs Linux.
//
//	go run ./cmd/bakewatch/internal/year/measure bin/bakewatch [OTHER-BINARY]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/year"
)

func main() {
	keep := flag.String("keep", "", "folder in which to keep the stores, because they take minutes to write")
	deployments := flag.Int("deployments", 20_000, "in the large store")
	flag.Parse()
	if err := run(*keep, *deployments, flag.Args()); err != nil {
		log.Fatal(err)
	}
}

func run(keep string, deployments int, binaries []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	scratch, err := os.MkdirTemp("", "bakewatch-year-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if keep == "" {
		keep = scratch
	}
	var columns []*trial
	for _, size := range []int{deployments / 10, deployments} {
		store := filepath.Join(keep, strconv.Itoa(size))
		if err := writeStoreOnce(ctx, store, size); err != nil {
			return err
		}
		for _, binary := range binaries {
			t := &trial{binary: binary, deployments: size, dir: filepath.Join(scratch, "copy")}
			if err := t.run(ctx, store); err != nil {
				return fmt.Errorf("%s with %d deployments: %w", binary, size, err)
			}
			columns = append(columns, t)
		}
	}
	return printTable(columns)
}

func writeStoreOnce(ctx context.Context, dir string, deployments int) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	log.Printf("writing %d deployments to %s", deployments, dir)
	unfinished := dir + ".unfinished"
	if err := os.RemoveAll(unfinished); err != nil {
		return err
	}
	fleet := year.Fleet{Services: 200, Deployments: deployments, Seed: 1, EndsAt: time.Now()}
	if err := fleet.WriteStore(ctx, unfinished); err != nil {
		return err
	}
	return os.Rename(unfinished, dir)
}

func printTable(columns []*trial) error {
	if len(columns) == 0 {
		return nil
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	for _, t := range columns {
		fmt.Fprintf(table, "\t%s, %d", filepath.Base(t.binary), t.deployments)
	}
	for i, first := range columns[0].figures {
		fmt.Fprint(table, "\n", first.name)
		for _, t := range columns {
			fmt.Fprint(table, "\t", t.figures[i].value)
		}
	}
	fmt.Fprintln(table)
	return table.Flush()
}
