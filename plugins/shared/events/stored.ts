/* All that a source made with `EventsPlugin` stores, apart from its anchors. */
import { Schema } from "effect"
import { RECREATED_KEY } from "../../../core/plugin/index.ts"
import { BlockNumberText, format, jsonFormat } from "../stored.ts"

const LastPage = Schema.Struct({
  position: Schema.Int,
  /** The checksums of its last events, in their order. */
  checksums: Schema.Array(Schema.String),
  /**
   * - `read`: the stream reaches this position
   * - `fallen`: the stream ends before it, so the page is compared once the stream reaches it again
   */
  state: Schema.Literals(["read", "fallen"]),
})
export type LastPage = typeof LastPage.Type

export const RECORDS = {
  /** The last page that was emitted, by which a recreated stream is recognised. */
  lastPage: jsonFormat("last-page", LastPage),
  /** The position of that page, if it had other events after a fall. The network is refused while this record exists. */
  recreated: format(RECREATED_KEY, BlockNumberText),
}
