package paging

// PagerOptions are the options of a kind of channel that exists to wake people. They embed PagerMark.
type PagerOptions interface {
	wakesPeople()
}

// PagerMark implements PagerOptions. Released options embed it under an unexported alias, so that they gain no name.
type PagerMark struct{}

func (PagerMark) wakesPeople() {}
