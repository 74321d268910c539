// Package pagerduty pages people through PagerDuty: a notification channel that sends alerts and change events (Events
// API v2), a ScheduleClient that asks who is on call (REST API), and a WebhookHandler that receives acknowledgements.
//
// It names people by their PagerDuty user ids. The daemon's file says which person that is and whether they can vote.
//
// Start reading at channel.Notify (channel.go), then event.go. schedule.go and webhook.go are independent of them.
package pagerduty
