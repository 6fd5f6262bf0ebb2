import { Effect, Predicate } from "effect"
import { layerCurrentVariables } from "../../base/variables.ts"
import { Refused } from "../../definitions/error.ts"
import { hasConfigAddress } from "../../plugin/typed-monitor.ts"
import { readSuppliedValues } from "./supplied-values.ts"

/**
 * Returns a monitor with the value of each `Config` in its `address`. Any other input is returned as it is. A `Config`
 * without a value is refused, because a monitor without an address would match every contract.
 */
export const withAddressRead = Effect.fnUntraced(function* <Monitor>(monitor: Monitor) {
  if (!Predicate.isObject(monitor)) return monitor
  const { id, selector } = monitor
  if (!Predicate.isObject(selector) || !hasConfigAddress(selector)) return monitor

  const read = Effect.provide(readSuppliedValues({ address: selector.address }), layerCurrentVariables)
  const { plain, supplied, unread } = yield* read
  const refuse = (message: string) =>
    new Refused({ resource: `monitor "${String(id)}"`, problems: [{ path: "selector.address", message }] })
  if (unread[0] !== undefined) return yield* refuse(unread[0].reason)
  if (supplied.some(({ isRedacted }) => isRedacted))
    return yield* refuse("is Redacted, but an address is stored and shown; use a Config such as Config.String")
  if (plain["address"] === undefined) return yield* refuse("its Config has no value; set it where the program starts")
  return { ...monitor, selector: { ...selector, ...plain } }
})
