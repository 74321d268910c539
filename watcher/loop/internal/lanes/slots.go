package lanes

// Slots hold what one job knows about each own lane. A tick walks thousands, so they are no map.
type Slots[T any] struct{ byIndex []*slot[T] }

type slot[T any] struct {
	value          T
	evaluatorCount int
}

func (s *Slots[T]) find(h *State) *slot[T] {
	for len(s.byIndex) <= h.Index {
		s.byIndex = append(s.byIndex, &slot[T]{})
	}
	return s.byIndex[h.Index]
}

// Of returns the lane's value, which is zero at first.
func (s *Slots[T]) Of(h *State) *T { return &s.find(h).value }

// OfEvaluator is Of for a value that is zero again with each new evaluator.
func (s *Slots[T]) OfEvaluator(h *State) *T {
	found := s.find(h)
	if found.evaluatorCount != h.evaluatorCount {
		*found = slot[T]{evaluatorCount: h.evaluatorCount}
	}
	return &found.value
}

// Forget makes the lane's value zero. It may be called for several lanes concurrently.
func (s *Slots[T]) Forget(h *State) {
	if h.Index < len(s.byIndex) {
		*s.byIndex[h.Index] = slot[T]{}
	}
}
