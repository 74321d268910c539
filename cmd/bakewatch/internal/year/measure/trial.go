package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/year"
)

const (
	// pageRepeats evens out the steps of 10 ms in which Linux counts CPU time.
	pageRepeats = 10
	// someRelease is the event of a deployment that both stores have.
	someRelease = "pay-api-1.1.0"

	serverStartTimeout = time.Minute
)

// trial measures one binary on its own copy of one store.
type trial struct {
	binary, dir string
	deployments int
	figures     []figure
}

type figure struct{ name, value string }

func (t *trial) add(name, value string) {
	log.Printf("%s, %d: %s: %s", t.binary, t.deployments, name, value)
	t.figures = append(t.figures, figure{name, value})
}

func (t *trial) addCPU(name string, used time.Duration) {
	t.add(name, used.Round(time.Millisecond).String())
}

func (t *trial) addBytes(name string, size int64) { t.add(name, fmt.Sprintf("%d MB", size/1e6)) }

func (t *trial) config() string { return filepath.Join(t.dir, year.ConfigFile) }

func (t *trial) run(ctx context.Context, store string) error {
	defer os.RemoveAll(t.dir)
	if err := os.CopyFS(t.dir, os.DirFS(store)); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{t.startFirst, t.startAgain, t.startAfterKill, t.takeOver, t.weighStore} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// measureStart leaves the daemon to the caller, once it is active.
func (t *trial) measureStart(ctx context.Context, name string) (*daemon, error) {
	d, err := startDaemon(ctx, t.binary, t.config())
	if err != nil {
		return nil, err
	}
	used, err := d.awaitActive()
	t.addCPU(name, used)
	return d, err
}

func (t *trial) startFirst(ctx context.Context) error {
	d, err := t.measureStart(ctx, "first start, until active")
	if err != nil {
		return err
	}
	defer d.stop(syscall.SIGTERM)
	err = d.awaitIdle(ctx)
	t.addCPU("first start, until idle", d.readCPU())
	return err
}

func (t *trial) startAgain(ctx context.Context) error {
	d, err := t.measureStart(ctx, "start, until active")
	if err != nil {
		return err
	}
	defer d.stop(syscall.SIGKILL)
	if err := d.awaitIdle(ctx); err != nil {
		return err
	}
	t.addCPU("start, until idle", d.readCPU())
	t.addBytes("resident memory then", int64(readStat(d.process.Process.Pid).ResidentMemory()))
	err = errors.Join(
		t.measureCommand(ctx, d, "one release's report", "report", someRelease),
		t.measureCommand(ctx, d, "a year's report", "report", "--since", "365d"),
		t.measurePage(ctx, d, "/services"),
		t.measurePage(ctx, d, "/releases"),
		t.measurePage(ctx, d, "/report?since=365d"),
	)
	t.addBytes("resident memory after those", int64(readStat(d.process.Process.Pid).ResidentMemory()))
	t.addBytes("at its peak", d.readPeakMemory())
	return err
}

func (t *trial) startAfterKill(ctx context.Context) error {
	d, err := t.measureStart(ctx, "start after a kill, until active")
	if err == nil {
		d.stop(syscall.SIGTERM)
	}
	return err
}

// measureCommand adds what the daemon does for the command.
func (t *trial) measureCommand(ctx context.Context, d *daemon, name string, args ...string) error {
	command := exec.CommandContext(ctx, t.binary, append(args, "--config", t.config())...)
	before := d.readCPU()
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, output)
	}
	t.addCPU(name, command.ProcessState.UserTime()+command.ProcessState.SystemTime()+d.readCPU()-before)
	return nil
}

func (t *trial) measurePage(ctx context.Context, d *daemon, path string) error {
	before := d.readCPU()
	if exists, err := d.get(ctx, path); !exists {
		t.add(path+", first and again", "none")
		return err
	}
	first := d.readCPU() - before
	for range pageRepeats {
		if _, err := d.get(ctx, path); err != nil {
			return err
		}
	}
	again := (d.readCPU() - before - first) / pageRepeats
	t.add(path+", first and again", fmt.Sprint(first.Round(time.Millisecond), ", ", again.Round(time.Millisecond)))
	return nil
}

// takeOver serves the store from this process, and adds that server's CPU time to the standby's.
func (t *trial) takeOver(ctx context.Context) error {
	nats, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: filepath.Join(t.dir, "nats"), NoSigs: true})
	if err != nil {
		return err
	}
	nats.Start()
	defer nats.WaitForShutdown()
	defer nats.Shutdown()
	if !nats.ReadyForConnections(serverStartTimeout) {
		return errors.New("NATS didn't start")
	}
	config, err := os.ReadFile(t.config())
	if err != nil {
		return err
	}
	config = bytes.Replace(config, []byte(year.EmbeddedNATS), fmt.Appendf(nil, "url = %q", nats.ClientURL()), 1)
	if err := os.WriteFile(t.config(), config, 0o600); err != nil {
		return err
	}
	return t.stopActiveBesideStandby(ctx)
}

func (t *trial) stopActiveBesideStandby(ctx context.Context) error {
	active, err := startDaemon(ctx, t.binary, t.config())
	if err != nil {
		return err
	}
	defer active.stop(syscall.SIGKILL)
	if _, err := active.awaitActive(); err != nil {
		return err
	}
	standby, err := startDaemon(ctx, t.binary, t.config())
	if err != nil {
		return err
	}
	defer standby.stop(syscall.SIGTERM)
	// In this order, because a standby reads its history only after a pause.
	if err := errors.Join(active.awaitIdle(ctx), standby.awaitIdle(ctx), standby.awaitIdle(ctx)); err != nil {
		return err
	}
	before := standby.readCPU() + readCPU(os.Getpid())
	active.stop(syscall.SIGKILL)
	used, err := standby.awaitActive()
	t.addCPU("takeover after a kill, with NATS", used+readCPU(os.Getpid())-before)
	return err
}

func (t *trial) weighStore(context.Context) error {
	var size int64
	err := filepath.WalkDir(filepath.Join(t.dir, "nats"), func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	t.addBytes("store on disk", size)
	return err
}
