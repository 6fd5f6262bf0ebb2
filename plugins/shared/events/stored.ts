/* All that a source made with `EventsPlugin` stores, apart from its anchors. */
import { Schema } from "effect"
import { jsonFormat } from "../stored.ts"

const LastPage = Schema.Struct({
  position: Schema.Int,
  /** The checksums of its last events, in their order. */
  checksums: Schema.Array(Schema.String),
  /**
   * - `read`: the stream reaches this position
   * - `fallen`: the stream ends before it, so the page is compared once the stream reaches it again
   * - `replaced`: the page had other events then, so the network is refused
   */
  state: Schema.Literals(["read", "fallen", "replaced"]),
})
export type LastPage = typeof LastPage.Type

export const RECORDS = {
  /** The last page that was emitted, by which a recreated stream is recognised. Release 0.11.0 ignores it. */
  lastPage: jsonFormat("last-page", LastPage),
}
