package releasetable

import (
	"encoding/csv"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/watcher/report"
)

var header = []string{
	"watch", "deployed", "service", "flag", "environment", "team", "version", "previous", "commit", "title", "by", "outcome", "failed",
	"degraded_seconds", "degraded_or_more", "detect_seconds", "restore_seconds", "failed_requests", "failed_or_more", "problem",
}

// ByteOrderMark at the start of a file makes Excel read it as UTF-8. Many other programs take it for a part of the first column's name.
const ByteOrderMark = "\uFEFF"

// WriteCSV writes a row for each release. A figure that wasn't measured is empty.
func WriteCSV(w io.Writer, releases []*report.Release, zone *time.Location) error {
	table := csv.NewWriter(w)
	_ = table.Write(header) // Error reports it
	for _, r := range releases {
		failed := CountFailedRequests(r)
		_ = table.Write([]string{
			strconv.FormatUint(r.WatchSeq, 10), r.DeployedAt.In(zone).Format(time.RFC3339),
			asText(r.Lane.Service), asText(r.Lane.FeatureFlag), asText(r.Lane.Environment), asText(r.Owner), asText(r.Version), asText(r.PreviousVersion),
			asText(r.Change.Commit), asText(Title(r)), asText(r.Change.DeployedBy), r.State().Word, strconv.FormatBool(r.HasFailed()),
			formatSeconds(time.Duration(r.DegradedFor), r.DegradedFor > 0), strconv.FormatBool(r.MayBeDegradedLonger),
			formatSeconds(r.TimeToDetect()), formatSeconds(TimeToRestore(r)),
			formatNumber(failed.Count, failed.IsKnown), strconv.FormatBool(failed.IsLowerBound), asText(r.DescribeProblem()),
		})
	}
	table.Flush()
	return table.Error()
}

func formatSeconds(d time.Duration, isKnown bool) string { return formatNumber(d.Seconds(), isKnown) }

func formatNumber(number float64, isKnown bool) string {
	if !isKnown {
		return ""
	}
	return strconv.FormatFloat(number, 'f', 0, 64)
}

// formulaStart matches where a spreadsheet may begin a formula: at the start, and after a semicolon, at which many
// split a row too. The wide signs count in East Asian locales.
var formulaStart = regexp.MustCompile(`(^|;)([\s"]*[-=+@＝＋－＠])`)

// asText returns one line that a spreadsheet doesn't run.
func asText(text string) string {
	line := strings.Join(strings.FieldsFunc(text, unicode.IsSpace), " ")
	return formulaStart.ReplaceAllString(printable.Text(line), "$1'$2")
}
