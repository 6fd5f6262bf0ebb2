/** Why `follow` stopped, or is connecting again. */
export class FollowError extends Error {
  override readonly name = "FollowError"
  /**
   * One of these, or another of the API's error codes:
   * - `INVALID`: `url`, `token` or `timeoutMs` is malformed, or an option is unknown.
   * - `WRONG_URL`: something answers at `url`, but not with a feed. Once a connection has succeeded, this is retried.
   * - `UNAUTHENTICATED`: the token is missing, wrong or revoked.
   * - `NOT_FOUND`: the monitor or network does not exist, or the monitor watches another network than `network`.
   * - `INVALID_POSITION`: `after` is no position, or comes from another database or another `network`.
   * - `STALE_POSITION`: continuing would leave a gap in the networks that the message names.
   * - `DISCONNECTED`, `UNAVAILABLE`, `STORAGE_UNAVAILABLE`: these are always retried, so only `onRetry` gets them.
   */
  readonly code: string
  /**
   * With `STALE_POSITION`: the position from which to go on, if you accept the gap. If a restored database lacks a network
   * that you had followed, first create it again with its original start block, and undo all your matches from it.
   */
  readonly oldest: string | undefined

  constructor(code: string, message: string, details: ErrorOptions & { readonly oldest?: string | undefined } = {}) {
    super(message, details)
    this.code = code
    this.oldest = details.oldest
  }
}
