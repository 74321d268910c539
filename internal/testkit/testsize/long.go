//go:build long

package testsize

const hasLongTag = true
