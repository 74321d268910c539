package slack

// hintsByPermanentErrorCode are the error codes, of incoming webhooks and of the Web API, that no retry can solve,
// with what to do about them.
var hintsByPermanentErrorCode = map[string]string{
	// The message.
	"invalid_payload":                         invalidMessageHint,
	"invalid_blocks":                          invalidMessageHint,
	"invalid_blocks_format":                   invalidMessageHint,
	"invalid_arguments":                       invalidMessageHint,
	"invalid_arg_name":                        invalidMessageHint,
	"invalid_array_arg":                       invalidMessageHint,
	"invalid_charset":                         invalidMessageHint,
	"invalid_form_data":                       invalidMessageHint,
	"invalid_json":                            invalidMessageHint,
	"json_not_object":                         invalidMessageHint,
	"invalid_post_type":                       invalidMessageHint,
	"missing_post_type":                       invalidMessageHint,
	"no_text":                                 invalidMessageHint,
	"msg_too_long":                            invalidMessageHint,
	"msg_blocks_too_long":                     invalidMessageHint,
	"too_many_attachments":                    invalidMessageHint,
	"missing_text_or_fallback_or_attachments": invalidMessageHint,

	// The incoming webhook.
	"no_service":      "the webhook was removed or disabled: create a new one",
	"no_service_id":   "this is not the URL of an incoming webhook",
	"no_team":         "the workspace doesn't exist: check the URL",
	"no_active_hooks": "the webhook was disabled: create a new one",
	"invalid_token":   "the URL is wrong or was revoked: create a new webhook",
	"user_not_found":  "the webhook posts to a user who doesn't exist",

	// The app.
	"invalid_auth":             "the token is wrong or not allowed from this IP address: reinstall the app and use its new token",
	"not_authed":               "the token is wrong: copy it from the app's settings",
	"token_revoked":            "the token was revoked: reinstall the app and use its new token",
	"token_expired":            "the token expired: disable the app's token rotation and use its new token",
	"account_inactive":         "the app was removed from the workspace: install it again",
	"not_allowed_token_type":   "the token has the wrong type: token_file needs xoxb-…, app_token_file needs xapp-…",
	"missing_scope":            "add the scope to the app, reinstall it and use its new token",
	"no_permission":            "the app lacks a permission: add the scopes of docs/integrations/slack.md and reinstall it",
	"forbidden_team":           "the workspace doesn't allow the app to use Socket Mode",
	"app_not_installed":        "install the app in the workspace",
	"team_disabled":            "the workspace is disabled",
	"team_access_not_granted":  "the app is not installed in the channel's workspace",
	"org_login_required":       "the workspace is being migrated to an organization: ask its administrators",
	"ekm_access_denied":        "administrators have suspended posting",
	"access_denied":            "administrators don't allow this",
	"enterprise_is_restricted": "the app can't post from an organization: install it in the workspace",

	// The channel.
	"channel_not_found":                     "the channel doesn't exist, or it is private and the app isn't a member: check the id and /invite the app",
	"not_in_channel":                        "the app isn't a member of the channel: /invite it there",
	"is_archived":                           "the channel is archived",
	"channel_is_archived":                   "the channel is archived",
	"action_prohibited":                     "an administrator has disabled posting here",
	"restricted_action":                     "an administrator has disabled posting here",
	"restricted_action_read_only_channel":   "posting in this channel is restricted: allow the app, or use another channel",
	"restricted_action_thread_only_channel": "the channel only allows replies: use another channel",
	"posting_to_general_channel_denied":     "the app isn't allowed to post to the general channel",
	"messages_tab_disabled":                 "the app doesn't accept direct messages: use a channel",
}

const invalidMessageHint = "Slack rejects this message, which is a bug in Bakewatch: please report it"

// unthreadableErrorCodes mean that the message can be posted, but not as a reply.
var unthreadableErrorCodes = map[string]bool{
	"thread_not_found": true, "message_not_found": true, "cannot_reply_to_message": true,
	"restricted_action_thread_locked": true, "restricted_action_non_threadable_channel": true,
}

// uneditableErrorCodes mean that the message is gone or can't be edited anymore.
var uneditableErrorCodes = map[string]bool{
	"message_not_found": true, "cant_update_message": true, "edit_window_closed": true, "is_inactive": true,
	"channel_not_found": true, "is_archived": true, "cant_broadcast_message": true,
}
