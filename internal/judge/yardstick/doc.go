// Package yardstick says whether a measure has moved more than it does when nothing is wrong.
//
// It pretends a deployment every ten minutes of a service's past, and notes how far the measure rose in each bake. It does the
// same for earlier good releases. A version is beyond the yardstick if it rises far more. What happened only once isn't ordinary.
// All of it is pure, and works for any series of sums and counts.
//
//	y := yardstick.Learn(yardstick.Config{Scale: yardstick.Mean(1), DeployedAt: at}, past)
//	meter := y.NewMeter(time.Minute)
//	meter.Add(from, to, level, y.Usual) // at each evaluation
//	meter.Finding().IsBeyond()
//
// Start reading at Learn, then Meter.
package yardstick
