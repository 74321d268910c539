// Package topic has the one table of what each topic of notes means, for the state machine and for messages. It is pure.
package topic

import (
	"iter"
	"maps"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/earlypass"
)

// Row describes a topic. It has either To, or one of the four fields after it.
type Row struct {
	Level         actions.MessageLevel
	To            []actions.Audience // they get the note's text
	HasOwnMessage bool               // package messages writes it from the note's fields, and chooses who gets it
	IsOfControl   bool               // the same, from Entry.Control
	IsOfCandidate bool               // the same, from Entry.Candidate
	IsSilent      bool               // only the journal has it

	MustBeUnderstood bool // it changes what Bakewatch may do, so a build without its row suspends the lane
	OutdatesEarlier  bool // earlier messages about the watch may be outdated
	IsAboutQuestion  bool // of the watches that share a question, only one pages for it
	MayPageAfterEnd  bool // so it says who deployed what in the ended watch
	IsSummarized     bool // events can cause it for any made-up service, so many become one message
	HasFigures       bool // in its first sentence, where a number is no version
	IsProgress       bool // a chat that takes only results doesn't get it
	NeedsDeployment  bool // without one, the note is damaged
}

// Find returns the zero Row and false for a topic that this build doesn't know.
func Find[Name ~string](name Name) (Row, bool) {
	row, isKnown := rows[string(name)]
	return row, isKnown
}

// Of is Find for those who only need the row.
func Of[Name ~string](name Name) Row { return rows[string(name)] }

// All returns the topics with their rows, in no order.
func All() iter.Seq2[string, Row] { return maps.All(rows) }

var (
	chat        = []actions.Audience{actions.AudienceChat}
	pageAndChat = []actions.Audience{actions.AudiencePage, actions.AudienceChat}
)

// The topics of notes about a watch's start.
const (
	Awaited       = "not-yet-live"
	NeverAppeared = "never-appeared"
	AppearedLate  = "appeared-late"
	StartFound    = "start-found"
	RolledOut     = "rolled-out"
	ConstantLabel = "constant-label"
	Queued        = "queued"
)

var rows = map[string]Row{
	// Events
	"no-plan":           {Level: actions.LevelWarning, To: chat, IsSummarized: true, NeedsDeployment: true},
	"older-event":       {Level: actions.LevelInfo, To: chat, IsSummarized: true, IsProgress: true},
	"newer-waits":       {Level: actions.LevelWarning, To: chat, MustBeUnderstood: true, NeedsDeployment: true},
	"newer-cancelled":   {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, IsProgress: true},
	"deploy-failed":     {Level: actions.LevelWarning, To: chat},
	"floor-lifted":      {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, IsSummarized: true},
	"amended":           {IsSilent: true, NeedsDeployment: true},
	"events-differ":     {Level: actions.LevelWarning, To: chat, NeedsDeployment: true},
	"irreversible":      {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, NeedsDeployment: true, IsProgress: true},
	"irreversible-late": {Level: actions.LevelUrgent, To: pageAndChat, MustBeUnderstood: true, MayPageAfterEnd: true, NeedsDeployment: true},
	"not-ready":         {Level: actions.LevelWarning, To: chat},
	"renamed":           {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, IsProgress: true},

	// The start
	Awaited:       {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, IsProgress: true},
	NeverAppeared: {Level: actions.LevelUrgent, To: pageAndChat},
	AppearedLate:  {Level: actions.LevelGood, To: chat},
	StartFound:    {Level: actions.LevelInfo, To: chat, IsProgress: true},
	RolledOut:     {IsSilent: true},
	ConstantLabel: {Level: actions.LevelWarning, To: chat},
	Queued:        {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, IsProgress: true},

	// An early pass
	earlypass.TopicVoted:     {Level: actions.LevelInfo, To: chat},
	earlypass.TopicPassed:    {Level: actions.LevelInfo, To: chat},
	earlypass.TopicWithdrawn: {Level: actions.LevelWarning, To: chat},

	// The bake
	"blind":            {Level: actions.LevelUrgent, To: pageAndChat},
	"sees-again":       {Level: actions.LevelGood, To: chat},
	"still-rolling":    {Level: actions.LevelWarning, To: chat},
	"no-traffic":       {Level: actions.LevelWarning, To: chat},
	"traffic-stopped":  {Level: actions.LevelUrgent, To: pageAndChat},
	"traffic-arrived":  {Level: actions.LevelGood, To: chat},
	"grave-harm":       {Level: actions.LevelUrgent, To: pageAndChat, HasFigures: true},
	"grave-harm-over":  {Level: actions.LevelGood, To: chat},
	"cold-start":       {Level: actions.LevelWarning, To: chat, HasFigures: true, IsProgress: true},
	"cannot-judge":     {Level: actions.LevelWarning, To: chat},
	"task":             {Level: actions.LevelWarning, To: chat, HasFigures: true},
	"within-limit":     {Level: actions.LevelWarning, To: chat, HasFigures: true},
	"callers":          {Level: actions.LevelWarning, To: chat, HasFigures: true},
	"own-signs":        {HasOwnMessage: true},
	"clock-set":        {Level: actions.LevelWarning, To: chat},
	"extended":         {Level: actions.LevelWarning, To: chat, MustBeUnderstood: true, IsProgress: true},
	"stage-passed":     {Level: actions.LevelGood, To: chat, HasFigures: true, IsProgress: true},
	"stage-held":       {Level: actions.LevelWarning, To: chat, HasFigures: true},
	"elsewhere":        {Level: actions.LevelWarning, To: chat},
	"elsewhere-lifted": {Level: actions.LevelInfo, To: chat},
	"elsewhere-update": {IsSilent: true},

	// Questions and orders
	"silence":        {Level: actions.LevelUrgent, To: pageAndChat, MustBeUnderstood: true, OutdatesEarlier: true, IsAboutQuestion: true},
	"unheard":        {Level: actions.LevelUrgent, To: pageAndChat, MustBeUnderstood: true, OutdatesEarlier: true, IsAboutQuestion: true},
	"healed":         {Level: actions.LevelGood, To: pageAndChat, OutdatesEarlier: true, IsAboutQuestion: true},
	"rescheduled":    {Level: actions.LevelUrgent, To: pageAndChat, OutdatesEarlier: true},
	"kept":           {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, OutdatesEarlier: true},
	"refused":        {IsSilent: true},
	"wrong":          {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, OutdatesEarlier: true},
	"accepted":       {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true, OutdatesEarlier: true},
	"accept-vote":    {Level: actions.LevelInfo, To: chat},
	"unaccepted":     {Level: actions.LevelInfo, To: chat, MustBeUnderstood: true},
	"accept-ignored": {Level: actions.LevelWarning, To: chat},
	"recalled":       {IsSilent: true},

	// What is live
	"live-differs":    {Level: actions.LevelWarning, To: chat},
	"live-matches":    {Level: actions.LevelGood, To: chat},
	"version-matched": {Level: actions.LevelInfo, To: chat, IsProgress: true},
	"discovered":      {Level: actions.LevelWarning, To: chat},
	"control-found":   {IsSilent: true},
	"target-found":    {Level: actions.LevelInfo, To: chat, IsProgress: true},

	// Rollbacks
	"rollback-undone":      {Level: actions.LevelUrgent, To: pageAndChat, MayPageAfterEnd: true},
	"still-running":        {Level: actions.LevelWarning, To: chat},
	"rollback-stalled":     {Level: actions.LevelUrgent, To: pageAndChat},
	"rollback-stuck":       {Level: actions.LevelUrgent, To: pageAndChat},
	"rollback-late":        {Level: actions.LevelUrgent, To: pageAndChat},
	"rollback-waits":       {HasOwnMessage: true, MustBeUnderstood: true},
	"git":                  {HasOwnMessage: true, MayPageAfterEnd: true},
	"rollback-job":         {IsSilent: true},
	"rollback-job-unclear": {Level: actions.LevelWarning, To: chat},
	"worse-since-rollback": {Level: actions.LevelUrgent, To: pageAndChat},
	"cannot-tell-yet":      {Level: actions.LevelInfo, To: chat, HasFigures: true, IsProgress: true},
	"release-ended":        {Level: actions.LevelUrgent, To: pageAndChat, MayPageAfterEnd: true},
	"release-rest":         {Level: actions.LevelWarning, To: chat},
	"rest-unknown":         {Level: actions.LevelUrgent, To: pageAndChat, MayPageAfterEnd: true},

	// After the watch
	"incident-totals":    {Level: actions.LevelGood, To: chat, HasFigures: true},
	"trouble-over":       {Level: actions.LevelGood, To: chat},
	"fails-with-traffic": {Level: actions.LevelUrgent, To: pageAndChat, MayPageAfterEnd: true},
	"served-well":        {IsSilent: true},
	"later-look":         {HasOwnMessage: true},

	// Controls and candidates
	"control-starts":  {IsOfControl: true},
	"control-serves":  {IsOfControl: true},
	"control-ends":    {IsOfControl: true},
	"control-stopped": {IsOfControl: true},
	"control-stuck":   {IsOfControl: true},
	"control-barred":  {IsSilent: true},
	"candidate":       {IsOfCandidate: true},
	"approval-asked":  {IsOfCandidate: true},
	"approval-voted":  {IsOfCandidate: true},
	"approval-void":   {IsOfCandidate: true},
	"override":        {IsOfCandidate: true},
	"release-planned": {IsOfCandidate: true},

	// The store
	"carried-over":     {IsSilent: true},
	"entries-lost":     {IsSilent: true, MustBeUnderstood: true},
	"damage-cleared":   {IsSilent: true},
	"store-damaged":    {Level: actions.LevelUrgent, To: pageAndChat},
	"lane-restored":    {IsSilent: true},
	"store-restored":   {Level: actions.LevelUrgent, To: pageAndChat},
	"defaults-changed": {Level: actions.LevelWarning, To: chat},
	"set-aside":        {Level: actions.LevelUrgent, To: pageAndChat},
}
