package incidents

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

var deploymentListColumns = []string{columnTime, "service", "version", "environment", "previous", "by", "slot", columnIsBadDeployment}

// LoadDeploymentList reads a CSV file with a line for each deployment. It needs the columns service and version, and time
// if needsTimes is set. Deployments without the column environment have none.
func LoadDeploymentList(file string, needsTimes bool) ([]backtest.Deployment, error) {
	data, err := userfile.ReadBytes(file, maxCSVFileBytes)
	if err != nil {
		return nil, err
	}
	return parseDeploymentList(file, data, needsTimes)
}

func parseDeploymentList(file string, data []byte, needsTimes bool) (list []backtest.Deployment, err error) {
	required := []string{columnTime, "service", "version"}
	if !needsTimes {
		required = required[1:]
	}
	hint := fmt.Sprintf("begin the file with %q; the columns are %s", strings.Join(required, ","), rules.JoinAnd(deploymentListColumns))
	r, err := readTable(file, data, hint)
	if err != nil {
		return nil, err
	}
	columns := r.columns
	for i := range columns {
		if !slices.Contains(deploymentListColumns, columns[i]) || slices.Contains(columns[:i], columns[i]) {
			r.addProblem(r.headerLine, hint, "unknown or repeated column %q", columns[i])
			return nil, r.allProblems()
		}
	}
	if i := slices.IndexFunc(required, func(c string) bool { return !slices.Contains(columns, c) }); i >= 0 {
		r.addProblem(r.headerLine, hint, "the column %s is missing", required[i])
		return nil, r.allProblems()
	}
	err = r.forEachRow(maxDeploymentRows, func(line int, cells []string) {
		list = append(list, r.parseListedDeployment(line, columns, cells, required))
	})
	return list, err
}

func (r *problemCollector) parseListedDeployment(line int, columns, cells, required []string) (d backtest.Deployment) {
	e := &d.Event
	names := map[string]*string{"service": &e.Service, "version": &e.Version, "environment": &e.Environment, "previous": &e.PreviousVersion, "slot": &e.Slot}
	for i, column := range columns {
		var err error
		switch cell := cells[i]; {
		case cell == "" && slices.Contains(required, column):
			r.addProblem(line, "", "%s is empty", column)
		case cell == "":
		case column == columnTime:
			if e.OccurredAt, err = ParseUnixOrRFC3339Time(cell); err != nil {
				r.addProblem(line, "write it like 2026-01-07T02:30:00Z", "time: %v", err)
			}
		case column == columnIsBadDeployment:
			d.MarkedBad = new(bool)
			if *d.MarkedBad, err = parseYesOrNo(cell); err != nil {
				r.addProblem(line, "", "bad: %v", err)
			}
		case column == "by":
			e.DeployedBy = cell
		case !rules.IsValidVersion(cell):
			r.addProblem(line, "use letters, digits and ._/@:+-", "%s: %q isn't a valid name", column, cell)
		default:
			*names[column] = cell
		}
	}
	e.Step, e.Strategy, d.LastPassedVersion = rules.DeploymentFinished, rules.StrategyRolling, e.PreviousVersion
	if e.Slot != "" {
		e.Strategy = rules.StrategyBlueGreen
	}
	return d
}
