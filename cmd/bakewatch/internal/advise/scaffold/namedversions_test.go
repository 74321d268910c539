package scaffold_test

import "testing"

// mlflowScrape has the version only in its histogram.
const mlflowScrape = `
	mlflow_http_request_total{method="GET",status="200"} 150
	mlflow_http_request_duration_seconds_count{method="GET",status="200",mlflow_version="2.1.0"} 150
	mlflow_http_request_duration_seconds_sum{method="GET",status="200",mlflow_version="2.1.0"} 3
	mlflow_http_request_duration_seconds_bucket{method="GET",status="200",mlflow_version="2.1.0",le="0.1"} 150
	mlflow_http_request_duration_seconds_bucket{method="GET",status="200",mlflow_version="2.1.0",le="+Inf"} 150
	mlflow_exporter_info{version="0.23.0"} 1`

func TestALabelThatIsNamedAfterTheApplicationIsItsVersionOnceItHasChanged(t *testing.T) {
	t.Parallel()
	const none = "!_version"
	jobs := map[string]struct{ scrape, want string }{
		"tracking":  {mlflowScrape, `select.version = "" # No preset fits`},
		"my-shop":   {`http_requests_total{code="200",my_shop_version="3"} 9`, `select.version = "my_shop_version" # now 3`},
		"protocol":  {`http_requests_total{code="200",http_version="1.1"} 9`, none},
		"api":       {`api_requests_total{code="200",api_version="v1"} 9`, none},
		"library":   {`flask_http_request_total{status="200",flask_version="3.0"} 9`, none},
		"stranger":  {`http_requests_total{code="200",curl_version="8.0"} 9`, none},
		"terraform": {"http_requests_total{code=\"200\",terraform_version=\"1.5\"} 9\nhttp_requests_total{code=\"200\",terraform_version=\"1.6\"} 9", none},
	}
	f := newInitFixture(t)
	for job, test := range jobs {
		f.addTarget(job, test.scrape, 8)
	}
	f.addSeries(`yesterday http_requests_total{job="my-shop",instance="a",code="200",my_shop_version="2"}`)
	expectText(t, formatResults(f.runInit()), "mlflow_version wasn't seen to change from 2.1.0", `with select.version = "mlflow_version"`)
	for job, test := range jobs {
		expectText(t, f.readFile("plans/"+job+".toml"), test.want)
	}
	expectText(t, f.readFile("plans/tracking.toml"), `errors = 'mlflow_http_request_duration_seconds_count{status=~"5.."}'`, `kind = "latency"`)
	expectText(t, formatResults(f.runInit()), "!to change", "!not compared")
}

func TestAVersionComesBeforeACommitInAnotherMetric(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("minio", `
		minio_s3_requests_total{api="getobject"} 9
		minio_software_commit_info{commit="827004cd6d3da8f49a5320c94ae74ae128156ed6"} 0
		minio_software_version_info{version="2025-01-20T14-49-07Z"} 0`, 8)
	f.runInit()
	expectText(t, f.readFile("plans/minio.toml"), `metric = "minio_software_version_info"`)
}
