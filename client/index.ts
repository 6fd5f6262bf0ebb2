/* The package `blockwatcher-client`, and `blockwatcher/client`: for programs that consume a server's matches. */

// Take the requests of a webhook sink.
export { receive, type ReceiveOptions } from "./webhook/receive.ts"
export { ReceiveError } from "./webhook/error.ts"
export type { WebhookRequest } from "./webhook/request.ts"
export type { Store } from "./webhook/store.ts"

// Or connect to the server's feed.
export { type FeedChange, follow, type FollowOptions } from "./follow/follow.ts"
export { FollowError } from "./follow/error.ts"

// What both give.
export { type Alert, type Change, type Cursor, isAfter, type Match } from "./change.ts"
