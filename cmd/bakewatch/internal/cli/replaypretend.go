package cli

import (
	"context"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

const maxPretendedDeployments = 10_000

// pretendDeployments returns the services that it has finished, even if it is stopped.
func (r *historyReplay) pretendDeployments(ctx context.Context, plans []rules.Plan, actual []backtest.Deployment) (rates []backtest.OwnRate, _ error) {
	if r.options.pretendCount == 0 {
		return nil, nil
	}
	c := backtest.Config{Simulation: r.newSimulationConfig(plans), Period: r.period}
	for _, lane := range r.lanes {
		progress := r.startProgressBar("Pretending deployments of " + lane.Service)
		c.OnProgress = progress.update
		rate, err := backtest.Pretend(ctx, c, lane.LaneID, actual, r.options.pretendCount)
		if progress.finish(); err != nil {
			return rates, err
		}
		rates = append(rates, rate)
	}
	return rates, nil
}
