import { firstFew, PluginRefused, type Problem, type Variant, type Variants } from "../../../../core/plugin/index.ts"
import { eventsOf } from "../selectors/event.ts"
import { readItems } from "../selectors/items.ts"
import type { WatchedEvent } from "../selectors/log-event.ts"
import { readSelector, type Selector } from "../selectors/selector.ts"
import type { ItemKind } from "../selectors/signatures.ts"
import { recordOf } from "../wire/abi.ts"

const MAX_NAMES = 20

/** Replaces an ABI and names by the items of those names, so that changes to its other items do not change the monitor. */
export const withNamedItems = (kind: ItemKind, options: Readonly<Record<string, any>>): object => {
  const key = kind in options ? kind : `${kind}Name`
  const { abi, [key]: names, ...rest } = options
  if (abi === undefined || names === undefined) return options
  const problems: Array<Problem> = []
  const items = readItems(kind, { abi }, problems).map((item) => item.abi)
  const chosen = [names].flat().flatMap((name: unknown) => {
    const named = items.filter((item) => item.name === name)
    if (named.length > 0 && problems.length === 0) return named
    const known = firstFew([...new Set(items.map((item) => item.name))], MAX_NAMES)
    // An item that cannot be read may be an overload, which would go unwatched.
    const { path, message } = problems[0] ?? {
      path: key,
      message: `abi has no ${kind} named '${name}'; it has ${known}`,
    }
    throw new PluginRefused({ reason: `monitor "${options["id"]}" is not valid: ${path}: ${message}` })
  })
  return { ...rest, [kind]: structuredClone(chosen) }
}

const variantOf = ({
  name,
  signature,
  parameters,
}: Pick<WatchedEvent, "name" | "signature" | "parameters">): Variant => ({
  name,
  signature,
  args: recordOf(parameters),
})

/**
 * The events or functions that a selector and each of its `logs` can match. The signature decides how `args` is read:
 * "12" is a number in one event, and text in another.
 */
export const variantsOf = (selector: Selector): Variants => {
  const watched = readSelector(selector)
  const listed = "events" in watched ? watched.events : "functions" in watched ? watched.functions : null
  const own = Array.from(listed?.map(variantOf) ?? [{}], (variant): Variant => ({ ...variant, kind: selector.kind }))
  const logs = Object.entries(("logs" in selector && selector.logs) || {})
  return new Map([
    ["", own],
    ...logs.map(([name, { event }]) => [`logs.${name}`, eventsOf({ event }, []).map(variantOf)] as const),
  ])
}
