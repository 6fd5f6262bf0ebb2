import { Effect } from "effect"
import type { Routing } from "../../routing/routing.ts"
import { webKey } from "../../selectors/reads/request.ts"
import type { Chain } from "../chain.ts"
import type { Range } from "../range-reads.ts"
import { storedKeys } from "../state/stored-reads.ts"

/** What a backtest says about each interest whose functions used the web for these blocks. */
export const webCaveats = Effect.fnUntraced(function* (chain: Chain, { functions }: Routing, { from, to }: Range) {
  const caveats = new Map<string, string>()
  if (functions.size === 0) return caveats
  const keys = yield* storedKeys(chain, from, to)
  for (const [id, names] of functions) {
    const used = names.filter((name) => keys.has(webKey(name))).map((name) => `function "${name}"`)
    if (used.length === 0) continue
    const text = `${used.join(" and ")} used the web, which has no past: a value is from when it was computed, not from the time of its block`
    caveats.set(id, text)
  }
  return caveats
})
