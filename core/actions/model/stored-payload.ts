/** A payload as it is stored. */
export interface StoredPayload {
  /** The version of the event's type when the payload was written. */
  readonly version: number
  /** The number of the payload's encoding. Null in old rows, which use encoding 1. */
  readonly encoding: number | null
  readonly text: string | null
}
