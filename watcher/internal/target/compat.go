package target

import "github.com/bakewatch/bakewatch/internal/judge/serving"

// Released types of package watcher lead to these names.
type (
	// Course is one symptom at several times.
	Course = serving.Course
	// Symptom is a kind of harm.
	Symptom = serving.Symptom
)
