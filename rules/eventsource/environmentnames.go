package eventsource

import (
	"regexp"
	"strings"
)

var (
	testEnvironmentWord = regexp.MustCompile(`\b(dev|development|test|testing|qa|uat|stg|stage|staging|(pre|non)-?prod(uction)?|preview|sandbox)\d*\b`)
	productionWord      = regexp.MustCompile(`\b(prd|prod|production|live)\d*\b`)
	devDomain           = regexp.MustCompile(`(://[^/]*)\.dev($|[:/])`)
	pipelineStepWord    = regexp.MustCompile(`(\band|[&,+])\W*test|\b(test|testing|stage)\d*\W`)
)

func normalizeName(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

// FindTestEnvironment returns the word that shows that a name isn't for production, or "".
func FindTestEnvironment(name string) string {
	return testEnvironmentWord.FindString(devDomain.ReplaceAllString(normalizeName(name), "$1$2"))
}

// IsProduction is true for "prod-eu", but not for "pre-prod" or "eu".
func IsProduction(name string) bool {
	return productionWord.MatchString(normalizeName(name)) && FindTestEnvironment(name) == ""
}

// findTestEnvironmentOfPipeline finds one in "Deploy to test", but not in "Test and deploy".
func findTestEnvironmentOfPipeline(name string) string {
	return FindTestEnvironment(pipelineStepWord.ReplaceAllString(normalizeName(name), " "))
}
