// Package peers imitates other tools: how they decide about a deployment, by their documentation. It has none of
// their code.
//
// Every tool sees the same observations as Bakewatch. A tool that measures between two observations decides at the
// earlier one, which makes it a little faster than it is. A tool that measures more often than there are observations
// measures at each of them.
//
// The documented settings are:
//   - Argo Rollouts: at most 5% over 5 minutes. It stops at the fourth failure, or at the fifth try in a row without data.
//   - Flagger: at most 1% in each minute. It stops a minute after the fifth failure, and no traffic is a failure.
//     It promotes at the fifth passed check, also with tuned settings.
//   - Consecutive checks: over 1% in 5 minutes, for 10 minutes.
//   - Mann-Whitney: every 5 minutes, with 98% confidence and a tolerance of ¼. Recordings compare with the half hour before.
//     It also judges their mean duration, for which the other tools would need a written limit.
//   - Burn rate: 14.4 times the budget over both 1h and 5m, or 6 times over both 6h and 30m.
//
// Start reading at ArgoAnalysis (argo.go), then at AllTools (tools.go).
package peers
