package paging

// PagerMark marks the options of a kind of channel that exists to wake people. They have a field of this type,
// named _. A method would become part of their released API.
type PagerMark struct{}
