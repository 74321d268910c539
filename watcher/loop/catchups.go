package loop

// startDueRuleQueries sends instant queries at once. Ranges wait until their Prometheus has a free slot, and are only then
// merged and extended to the newest instant. Otherwise a busy server gets ever more and smaller requests, whose results
// are already behind when they arrive.
func (o *Owner) startDueRuleQueries(due *dueWork) {
	batches := map[queryBatch][]ruleRef{}
	for b, members := range due.ruleBatches {
		if b.step == 0 {
			batches[b] = members
		} else {
			o.waitingCatchUpsByPrometheus[b.prometheusName] = append(o.waitingCatchUpsByPrometheus[b.prometheusName], members...)
		}
	}
	for name, waiting := range o.waitingCatchUpsByPrometheus {
		if slots := o.backgroundTasks.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{prometheusName: name}); len(slots) == cap(slots) {
			continue
		}
		for _, m := range waiting {
			if m.lane.watchEvaluator != m.watchEvaluator { // its watch has ended, or the clock has stepped
				continue
			}
			b := m.ruleState.markQueryRunning(m.watchEvaluator.latestEvaluableInstant(due.now))
			b.prometheusName = name
			batches[b] = append(batches[b], m)
		}
		delete(o.waitingCatchUpsByPrometheus, name)
	}
	for b, parts := range mergeOverlappingBatches(batches, maxInstantsPerCatchUpQuery) {
		o.startRuleQueries(b, parts)
	}
}
