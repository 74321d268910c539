// Package repotest tests the repository: the manual, the imports between packages, and what earlier releases offered.
package repotest
