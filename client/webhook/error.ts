/**
 * The HTTP status for each code. A sink retries after 408, 409 and 500, splits a digest after 413, and keeps a dead
 * letter after the others.
 */
const STATUS = {
  BAD_OPTION: 500,
  BAD_SECRET: 500,
  BAD_STORE: 500,
  BODY_CONSUMED: 500,
  UNSIGNED: 401,
  BAD_SIGNATURE: 401,
  EXPIRED: 408,
  MALFORMED: 400,
  TOO_LARGE: 413,
  OTHER_DATABASE: 409,
} as const

/** Why `receive` refused a request. It has written nothing. Answer with `status`, and with `message`, which holds no secret. */
export class ReceiveError extends Error {
  override readonly name = "ReceiveError"
  /**
   * - `BAD_OPTION`, `BAD_SECRET`, `BAD_STORE`: an option is unknown or invalid, or the store returned something else than
   *   the saved text.
   * - `BODY_CONSUMED`: a parser has already read the body.
   * - `UNSIGNED`, `BAD_SIGNATURE`: a signature or the header `blockwatcher-context` is missing, or a signature is wrong.
   * - `MALFORMED`: the body is signed, but comes from a `body_template`.
   * - `EXPIRED`: the timestamp is more than five minutes off, or a delayed reset would undo matches that were sent after it.
   * - `OTHER_DATABASE`: within five minutes of a reset, another database than the restored one has sent a match.
   * - `TOO_LARGE`: the body exceeds 64 MiB, or the headers have no room to describe each match of a digest.
   */
  readonly code: keyof typeof STATUS
  /** The HTTP status to respond with. It tells the sink whether to retry, to split a digest, or to keep a dead letter. */
  readonly status: number

  constructor(code: keyof typeof STATUS, message: string) {
    super(message)
    this.code = code
    this.status = STATUS[code]
  }
}
