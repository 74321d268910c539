package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

const (
	// A daemon is idle if it uses less than idleCPU in idlePeriod, which outlasts the pause between two writes of rows.
	idlePeriod = 3 * time.Second
	idleCPU    = 200 * time.Millisecond
)

var addressInLog = regexp.MustCompile(`bakewatch is running.*?http\W+([\d.:]+)`)

// daemon is a running binary.
type daemon struct {
	process *exec.Cmd
	url     string
	// activeAfter gets the CPU time that it had used when it said that it is active. It is closed when the log ends.
	activeAfter chan time.Duration
}

func startDaemon(ctx context.Context, binary, config string) (*daemon, error) {
	d := &daemon{process: exec.CommandContext(ctx, binary, "run", "--config", config), activeAfter: make(chan time.Duration, 1)}
	output, err := d.process.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := d.process.Start(); err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(output)
	var last string
	for lines.Scan() {
		last = lines.Text()
		if found := addressInLog.FindStringSubmatch(last); found != nil {
			d.url = "http://" + found[1]
			go d.followLog(lines)
			return d, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("the daemon didn't start: %s", last), d.process.Wait())
}

func (d *daemon) followLog(lines *bufio.Scanner) {
	defer close(d.activeAfter)
	for lines.Scan() {
		if strings.Contains(lines.Text(), "this replica is active") && len(d.activeAfter) == 0 {
			d.activeAfter <- d.readCPU()
		}
	}
}

func (d *daemon) awaitActive() (time.Duration, error) {
	used, isActive := <-d.activeAfter
	if !isActive {
		return 0, errors.New("the daemon ended before it was active")
	}
	return used, nil
}

// awaitIdle returns once the daemon has read and stored its history.
func (d *daemon) awaitIdle(ctx context.Context) error {
	for {
		before := d.readCPU()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(idlePeriod):
		}
		if d.readCPU()-before < idleCPU {
			return nil
		}
	}
}

func (d *daemon) stop(signal os.Signal) {
	_ = d.process.Process.Signal(signal) // it may have ended
	_ = d.process.Wait()
}

// get reports whether there is such a page.
func (d *daemon) get(ctx context.Context, path string) (bool, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.url+path, nil)
	if err != nil {
		return false, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.StatusCode == http.StatusOK, err
}

func (d *daemon) readCPU() time.Duration { return readCPU(d.process.Process.Pid) }

func readCPU(pid int) time.Duration {
	return time.Duration(readStat(pid).CPUTime() * float64(time.Second))
}

// readStat returns zeros for a process that has ended.
func readStat(pid int) (stat procfs.ProcStat) {
	if process, err := procfs.NewProc(pid); err == nil {
		stat, _ = process.Stat()
	}
	return stat
}

func (d *daemon) readPeakMemory() int64 {
	process, err := procfs.NewProc(d.process.Process.Pid)
	if err != nil {
		return 0
	}
	status, _ := process.NewStatus()
	return int64(status.VmHWM)
}
