import { type LogFilter, passes } from "../../routing/log-filter.ts"
import type { WantedLogs } from "../../routing/log-routing.ts"
import type { LogTraits } from "../../rpc/log-traits.ts"
import { Bloom, bloomBits, type BloomBits } from "../../wire/bloom.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"

/** A bloom is strong evidence if it announces a wanted log by chance in at most this share of blocks. */
const BY_CHANCE = 0.1

/** Whether the bloom announces wanted logs that did not come, and is too sparse to do so by chance. */
export const probablyLacksLogs = ({ bloom }: Header, logs: ReadonlyArray<Log>, routing: WantedLogs): boolean =>
  bloom !== null && routing.expectedValues * new Bloom(bloom).byChance <= BY_CHANCE && routing.misses(bloom, logs)

const filterBits = new WeakMap<LogFilter, ReadonlyArray<BloomBits>>()

/** Whether a block with this bloom may have a log that passes the filter. */
export const admits = (bloom: Bloom, filter: LogFilter): boolean => {
  let lists = filterBits.get(filter)
  if (lists === undefined) {
    lists = [filter.address, ...filter.topics].filter((list) => list !== null).map(bloomBits)
    filterBits.set(filter, lists)
  }
  return lists.every((bits) => bloom.find(bits) !== -1)
}

/** Whether a header has a bloom that says that its block has no logs. Zeros say so only at a node that fills blooms. */
export const hasEmptyBloom = ({ bloom, isExecutedLater }: Header, traits: LogTraits): boolean =>
  bloom === null && !isExecutedLater && traits.hasBlooms

/** Whether the header cannot rule out that logs are missing. Each filter counts alone: another node may have answered its call. */
export const possiblyLacksLogs = (
  block: Header,
  logs: ReadonlyArray<Log>,
  routing: WantedLogs,
  traits: LogTraits,
): boolean => {
  const { filters } = routing
  // Only an unfiltered answer holds a log that passes no filter.
  if (logs.some((log) => !filters.some((filter) => passes(filter, log)))) return false
  const empty = filters.filter((filter) => !logs.some((log) => passes(filter, log)))
  if (block.bloom === null) return empty.length > 0 && !hasEmptyBloom(block, traits) && block.transactions !== 0
  const bloom = new Bloom(block.bloom)
  // System logs need no transaction, but only a real bloom can announce them.
  if (block.transactions === 0 && (traits.hasFalseBlooms || bloom.byChance === 1)) return false
  return empty.some((filter) => admits(bloom, filter)) || routing.misses(block.bloom, logs)
}
