// A test type-checks this file as if it were in actions/.
package actions

func setGrantField() (g Grant) {
	g.intentSeq = 1
	return g
}

func takeGrantFieldAddress(g *Grant) *uint64 { return &g.intentSeq }
