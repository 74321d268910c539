// Package shift tests whether the middle or the mean of a service's durations has moved up. Each route is compared with its own
// past, so a changed mix of routes moves neither. Nothing is interpolated within a bucket, so changed buckets don't either.
//
// Start reading at Survey, which learns the past, and then Test.
package shift
