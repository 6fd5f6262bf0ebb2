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
  /** The timestamp is more than five minutes off, or a delayed reset would undo matches that were sent after it. */
  EXPIRED: 408,
  /** The body is signed, but comes from a template. */
  MALFORMED: 400,
  /** The body exceeds 64 MiB, or the headers have no room to describe each match of a digest. */
  TOO_LARGE: 413,
  /** Within five minutes of a reset, another database than the restored one has sent a match. */
  OTHER_DATABASE: 409,
} as const

/** Why `receive` refused a request. It has written nothing. Answer with `status`, and with `message`, which holds no secret. */
export class ReceiveError extends Error {
  override readonly name = "ReceiveError"
  readonly code: keyof typeof STATUS
  readonly status: number

  constructor(code: keyof typeof STATUS, message: string) {
    super(message)
    this.code = code
    this.status = STATUS[code]
  }
}
