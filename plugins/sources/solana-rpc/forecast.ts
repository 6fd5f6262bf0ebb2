import type { Forecast, Interest } from "../../../core/plugin/index.ts"
import type { Config } from "./config.ts"
import { Routing } from "./events.ts"
import type { Selector } from "./selector.ts"

const DAY = 86_400_000
/** The time of a slot that is assumed for a chain that is too young to measure. */
const USUAL_SLOT_MS = 200

/** A poll by signatures takes this many calls besides the head, and one for each address. */
const SIGNATURE_CALLS = 3
/** The calls of a poll for each wallet. Three find its token accounts, and it usually has one. */
const WALLET_CALLS = 4

/**
 * Estimates the requests that a network will send. Only finalized blocks are read, so no setting delays a match or lets
 * it be retracted.
 */
export const forecast = (
  config: Config,
  interests: ReadonlyArray<Interest<Selector>>,
  slotMs: number | null,
): Forecast => {
  const polls = DAY / config.poll_interval_ms
  const slots = DAY / (slotMs ?? USUAL_SLOT_MS)
  const reads = Math.min(polls, slots)
  const { fewAddresses: few, wallets } = new Routing(interests)
  const hasPayments = interests.some(({ selector }) => "include" in selector && selector.include?.includes("payment"))
  const selectorCalls =
    few === null || (config.whole_blocks ?? hasPayments)
      ? reads + slots
      : reads * (SIGNATURE_CALLS + few.length + wallets.size * WALLET_CALLS)
  return { followingCalls: polls, selectorCalls, delayMs: 0, isUnconfirmed: false }
}
