// Package logpattern finds the errors among log lines, masks their values, groups them, and says which are new. It does
// no IO, and nothing that it finds takes part in a ruling.
//
// A Sample groups lines: parseLine takes the message out of each, and Mask makes a pattern of it. Compare sets the
// sample of a version against those of the past, and a Finding puts the result into words.
//
// No library fits: coroot/logparser drops quoted text, which tells errors apart, and Drain's templates depend on the
// order of lines, so two samples couldn't be compared.
package logpattern
