import type { InputShapeFromFields } from "@pothos/core"
import { searchProblem } from "../../../core/history/feed/for-server.ts"
import type { MatchFilter } from "../../../core/services/for-server.ts"
import { invalid } from "../errors.ts"
import { defined } from "../input.ts"
import { arg } from "../mutation.ts"
import { severities, SeverityType } from "./severity.ts"

/** The arguments by which `matches` and `acknowledge` select matches. */
export const filterArgs = () => ({
  network: arg.id({ required: false, description: "Only matches of this network." }),
  monitor: arg.id({ required: false, description: "Only matches of this monitor." }),
  search: arg.string({
    required: false,
    description:
      "Only matches with this whole value anywhere in their event: a transaction's hash, an address, or an " +
      "explorer's link to one. Hex and bech32 may be in any case. A blank text selects all. It is faster with " +
      "`network`, `monitor` or `since`.",
  }),
  since: arg({ type: "DateTime", required: false, description: "Only matches whose `time` is this or later." }),
  until: arg({ type: "DateTime", required: false, description: "Only matches whose `time` is before this." }),
  severity: arg({
    type: [SeverityType],
    required: false,
    description: "Only matches with one of these severities. A match keeps the one that it was made with.",
  }),
  includeRetracted: arg.boolean({
    required: false,
    defaultValue: false,
    description: "Also selects retracted matches. One that became canonical again counts once for each life.",
  }),
})

/**
 * Converts the arguments to a filter. Throws INVALID for a period that ends before it begins, and for a search that
 * names no single value.
 */
export const filterOf = (args: InputShapeFromFields<ReturnType<typeof filterArgs>>): MatchFilter => {
  const { since, until, severity, includeRetracted, ...rest } = args
  if (since != null && until != null && until < since)
    throw invalid([{ path: "until", message: `is ${until.toISOString()}, which is before "since"; swap them` }])
  const message = searchProblem(args.search ?? "")
  if (message !== null) throw invalid([{ path: "search", message }])
  return {
    ...defined({ ...rest, severity: severities(severity), since: since?.getTime(), until: until?.getTime() }),
    ...(includeRetracted === true && { includeRetracted }),
  }
}
