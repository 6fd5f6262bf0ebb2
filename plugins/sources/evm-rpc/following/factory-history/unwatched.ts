import { type Cursor, nextOf } from "../../../../../core/plugin/index.ts"
import type { Factories } from "../../routing/factories.ts"
import type { Routing } from "../../routing/routing.ts"

/**
 * Returns a warning for each interest for which a scan has found a contract that the network does not watch. Without
 * `start`, the network knows only the contracts that a factory has made since the network's first block.
 */
export const unwatchedContracts = (
  routing: Routing,
  factories: Factories,
  networkStart: Cursor,
): ReadonlyMap<string, string> => {
  const first = nextOf(networkStart)
  const oldest = new Map<string, number>()
  for (const { id, factory } of routing.factories) {
    const block = factories.of(factory).list[0]?.block ?? first
    if (factory.start === null && block < (oldest.get(id) ?? first)) oldest.set(id, block)
  }
  const textOf = (block: number) =>
    `the factory announced a contract in block ${block}, but the network watches only those from its own first block, ${first}; set factory.start to the block in which the factory was deployed, and then run a backfill`
  return new Map(Array.from(oldest, ([id, block]) => [id, textOf(block)]))
}
