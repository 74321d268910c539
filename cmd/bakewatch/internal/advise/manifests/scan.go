package manifests

// level is an open map or list.
type level struct {
	column         int // unless it is in brackets
	isList, isFlow bool
	awaitsEntry    bool // after a bracket or a comma
	hasObjects     bool // it is the items of a List
}

// anchor is a value that aliases can repeat.
type anchor struct {
	depth      int
	start, end size // of the file
	isOpen     bool
}

// scanner follows the structure of YAML, to learn its size before the parser allocates it. It counts a value for each
// node that the parser will make, and leaves all syntax errors to it.
type scanner struct {
	tokenizer
	tally
	levels []level

	keyLine, keyColumn int    // where a key began, if a colon follows
	scalar             []byte // the last one
	key                []byte // until its value has begun
	anchors            map[string]*anchor
	openAnchors        []*anchor
	cuts               []cut
	partSize           int
	partStart          int // the file's values at the last cut, or at the start of the document
}

func newScanner(text []byte) *scanner {
	return &scanner{
		tokenizer: tokenizer{text: text, line: 1}, tally: tally{file: size{values: valuesPerDocument}, objectLine: 1},
		anchors: map[string]*anchor{}, partSize: valuesPerPart,
	}
}

// scan stops at the first limit that is exceeded.
func (s *scanner) scan() {
	for s.skipSpace(); !s.isDone() && s.refusal == nil; s.skipSpace() {
		line := s.line
		s.scanToken()
		s.checkLimits(line, len(s.levels))
	}
}

// These count as the parser does: a document is a node and has one, and an entry of a map has a key.
const valuesPerDocument, valuesPerMapEntry = 2, 2

func (s *scanner) scanToken() {
	switch c := s.peek(0); {
	case c == '#':
		s.comments++
		s.skipRestOfLine()
	case c == '%' && s.column() == 0:
		s.hasTagDirective = s.hasPrefix(0, "%TAG")
		s.skipRestOfLine()
	case s.isDocumentMarker():
		s.startDocument()
	default:
		s.closeIndentedLevels()
		s.scanContent()
	}
}

func (s *scanner) startDocument() {
	s.offset += len("---")
	s.levels = s.levels[:0]
	s.key = nil
	s.closeAnchors()
	s.partStart = s.file.values
	s.startObject(s.line)
	s.file.values += valuesPerDocument
}

func (s *scanner) scanContent() {
	c := s.peek(0)
	isFlow := s.top().isFlow
	isIndicator := isFlow || s.isSpace(1)
	if s.top().awaitsEntry && c != ']' && c != '}' {
		s.levels[len(s.levels)-1].awaitsEntry = false
		s.startEntry()
	}
	switch {
	case isFlow && c == ',':
		s.levels[len(s.levels)-1].awaitsEntry = true
	case isFlow && c == ']', isFlow && c == '}':
		s.levels = s.levels[:len(s.levels)-1]
	case c == '-' && s.isSpace(1), c == '?' && isIndicator, c == ':' && isIndicator:
		s.scanIndicator(c)
	default:
		s.scanNode(c)
		return
	}
	s.offset++
}

// scanIndicator handles the dash of a list, and the question mark and colon of a map.
func (s *scanner) scanIndicator(c byte) {
	switch top := s.top(); {
	case !top.isFlow:
		s.startBlockEntry(c)
	case top.isList: // [a: b] is a map in a list
		s.file.values += valuesPerMapEntry
	}
	if c == ':' {
		s.key = s.scalar
	}
}

// startBlockEntry opens a map or a list, unless the indicator continues the innermost one.
func (s *scanner) startBlockEntry(c byte) {
	top := s.top()
	column := s.column()
	if c == ':' && s.keyLine == s.line {
		column = s.keyColumn
	}
	s.keyLine = 0
	isList := c == '-'
	if column > top.column || isList != top.isList {
		s.openLevel(level{column: column, isList: isList})
	}
	s.startEntry()
}

// scanNode handles what can begin a key or a value.
func (s *scanner) scanNode(c byte) {
	top := s.top()
	if !top.isFlow && s.keyLine != s.line {
		s.keyLine, s.keyColumn = s.line, s.column()
	}
	start := s.offset
	s.scalar = nil
	switch c {
	case '[', '{':
		s.offset++
		s.openLevel(level{isList: c == '[', isFlow: true, awaitsEntry: true})
	case '&':
		opened := &anchor{depth: len(s.levels), start: s.file, isOpen: true}
		s.anchors[s.readAnchorName()] = opened
		s.openAnchors = append(s.openAnchors, opened)
		s.anchored++
	case '*':
		s.repeatAnchor(s.anchors[s.readAnchorName()])
	case '!':
		s.skipWord()
	case '|', '>':
		s.skipBlockScalar(top.column)
	case '"', '\'':
		s.noteScalar(s.readQuoted())
	default:
		s.noteScalar(s.readPlain(top.column, top.isFlow))
	}
	s.file.bytes += s.offset - start
}

// top returns the innermost level.
func (s *scanner) top() level {
	if len(s.levels) == 0 {
		return level{column: -1}
	}
	return s.levels[len(s.levels)-1]
}

func (s *scanner) openLevel(l level) {
	isInRoot := len(s.levels) == 1 && !s.levels[0].isList && s.levels[0].column == 0
	l.hasObjects = isInRoot && l.isList && string(s.key) == "items"
	s.levels = append(s.levels, l)
}

// closeIndentedLevels ends what the token isn't part of. A list can be in the column of its key.
func (s *scanner) closeIndentedLevels() {
	isDash := s.peek(0) == '-' && s.isSpace(1)
	canBeKey := !isDash && s.peek(0) != '|' && s.peek(0) != '>'
	for top := s.top(); !top.isFlow; top = s.top() {
		endsList := top.isList && top.column == s.column() && canBeKey
		if top.column <= s.column() && !endsList {
			return
		}
		s.levels = s.levels[:len(s.levels)-1]
	}
}

func (s *scanner) startEntry() {
	s.closeAnchors()
	top := s.top()
	if top.hasObjects {
		s.startItem()
	}
	s.key = nil
	if top.isList {
		s.file.values++
	} else {
		s.file.values += valuesPerMapEntry
	}
}

func (s *scanner) startItem() {
	s.startObject(s.line)
	if s.file.values-s.partStart > s.partSize {
		s.partStart = s.file.values
		s.cuts = append(s.cuts, s.newCut())
	}
}

// noteScalar counts the kinds of workloads at the top of an object.
func (s *scanner) noteScalar(text []byte) {
	isInItem := len(s.levels) == 3 && s.levels[1].hasObjects
	isAtTop := len(s.levels) == 1 || isInItem
	if isAtTop && string(s.key) == "kind" && isWorkloadKind(string(text)) {
		s.workloads++
	}
	s.scalar, s.key = text, nil
}

// closeAnchors ends the anchored values that a new entry of the innermost level isn't part of.
func (s *scanner) closeAnchors() {
	for len(s.openAnchors) > 0 {
		last := s.openAnchors[len(s.openAnchors)-1]
		if last.depth < len(s.levels) {
			return
		}
		last.end, last.isOpen = s.file, false
		s.openAnchors = s.openAnchors[:len(s.openAnchors)-1]
		if len(s.openAnchors) == 0 {
			s.anchored += last.end.values - last.start.values
		}
	}
}

// repeatAnchor counts an alias like a copy. An item that is an alias may be a workload.
func (s *scanner) repeatAnchor(a *anchor) {
	if a == nil {
		return
	}
	if s.top().hasObjects {
		s.workloads++
	}
	end := a.end
	if a.isOpen {
		end = s.file
	}
	s.file.values += end.values - a.start.values
	s.file.bytes += end.bytes - a.start.bytes
}
