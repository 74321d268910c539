package releasecost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	maxOwnMB          = 4000
	memoryCheckPeriod = 100 * time.Millisecond // a large query takes a gigabyte within seconds

	// See proc_pid_stat(5). Fields are counted from the one after the program's name.
	userTicksField, systemTicksField = 11, 12
	ticksPerSecond                   = 100
)

type usage struct {
	cpuSeconds float64
	peakMB     float64 // resident, since the process began
	ownMB      float64 // resident now, without mapped files
}

// readUsage asks Linux, because /metrics would add to the CPU that is measured.
func readUsage(p *os.Process) (usage, error) {
	stat, errStat := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid))
	status, errStatus := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid))
	if err := errors.Join(errStat, errStatus); err != nil {
		return usage{}, err
	}
	return parseUsage(string(stat), string(status))
}

func parseUsage(stat, status string) (usage, error) {
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
	if len(fields) <= systemTicksField {
		return usage{}, fmt.Errorf("no CPU time in %q", stat)
	}
	user, errUser := strconv.ParseFloat(fields[userTicksField], 64)
	system, errSystem := strconv.ParseFloat(fields[systemTicksField], 64)
	peak, errPeak := parseMB(status, "VmHWM:")
	own, errOwn := parseMB(status, "RssAnon:")
	return usage{cpuSeconds: (user + system) / ticksPerSecond, peakMB: peak, ownMB: own}, errors.Join(errUser, errSystem, errPeak, errOwn)
}

func parseMB(status, key string) (float64, error) {
	_, rest, _ := strings.Cut(status, key)
	var kibibytes float64
	_, err := fmt.Sscan(rest, &kibibytes)
	return kibibytes * 1024 / 1e6, err
}

// limitMemory kills a process that needs too much. It returns nil once the process or ctx has ended.
func limitMemory(ctx context.Context, name string, p *os.Process, maxMB float64) error {
	for {
		u, err := readUsage(p)
		if u.ownMB > maxMB {
			return errors.Join(fmt.Errorf("%s needed over %.0f MB: try fewer -pods or -routes", name, maxMB), p.Kill())
		}
		if err != nil || sleepUntil(ctx, time.Now().Add(memoryCheckPeriod)) != nil {
			return nil
		}
	}
}
