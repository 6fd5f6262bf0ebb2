/* Answers the questions of a repair: finds a network that reads a match's chain, and asks its nodes. */
import { Cache, Effect, Scope } from "effect"
import type { ChainInquiry, MatchFate } from "../../actions/repair/parts.ts"
import { areSiblings, mayBeOneChain, namedChainOf } from "../../definitions/moves/chains.ts"
import { blockOrNull } from "../../history/backtest/range.ts"
import { confirmationsOn, newestConfirmed } from "../../model/confirmations.ts"
import { type EventPlace, placeOf } from "../../model/event-place.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Storage } from "../../storage/storage.ts"
import { Resources } from "../resources.ts"
import { fateOn, unsure } from "./fate.ts"

/** How far apart two forks of one chain may date a height. The same height of another chain is usually months away. */
const FORK_DRIFT_MS = 3 * 3_600_000

/** Makes the runtime's `OpenInquiry`. */
export const makeOpenInquiry = Effect.gen(function* () {
  const { catalog, plugins, secondarySources } = yield* Engine
  const [storage, resources] = [yield* Storage, yield* Resources]

  return Effect.gen(function* () {
    const scope = yield* Effect.scope
    const networks = new Map(Array.from(catalog.networks, ([id, { definition }]) => [id, definition]))
    const sources = yield* Cache.make({
      capacity: Infinity,
      lookup: (network: NetworkDefinition) => Scope.provide(secondarySources.build(network), scope),
    })

    const ask = Effect.fnUntraced(
      function* (network: NetworkDefinition, place: EventPlace, depth?: number) {
        const source = yield* Cache.get(sources, network)
        if (source.askNodes === undefined) return { kind: "unsupported" } as const
        const [end] = yield* storage.anchors(network.id, Number.MAX_SAFE_INTEGER, 1)
        return yield* fateOn(source, end, place, depth)
      },
      Effect.catch(({ message }) => Effect.succeed(unsure(message))),
    )

    /** Whether a network reads the chain of a match that names none. On another chain, every match looks like an orphan. */
    const readsChainOf = Effect.fnUntraced(
      function* (network: NetworkDefinition, match: Match, place: EventPlace, neighbours: ReadonlyArray<Match>) {
        const hasItsId = network.id === match.network
        // A network cannot change its chain while it holds matches.
        if (hasItsId && (yield* storage.matchById(match.id)) !== null) return true
        for (const landmark of [...neighbours.flatMap(({ event }) => placeOf(event) ?? []), place])
          if ((yield* ask(network, { ...landmark, transaction: null })).kind === "stands") return true
        const deleted = catalog.seeds.moves.deletedNetworks.get(match.network)
        const isSuccessor =
          deleted === undefined
            ? hasItsId
            : deleted.module === network.module && mayBeOneChain(deleted.chain, namedChainOf(plugins, network))
        if (!isSuccessor || place.time === undefined) return false
        const time = (yield* blockOrNull(yield* Cache.get(sources, network), place.primary))?.time
        return time != null && Math.abs(time - place.time) < FORK_DRIFT_MS
      },
      Effect.orElseSucceed(() => false),
    )

    const fateOf: ChainInquiry["fateOf"] = Effect.fnUntraced(
      function* (match, neighbours, confirmations): Effect.fn.Return<MatchFate> {
        const place = placeOf(match.event)
        if (place === null) return { kind: "unsupported" }
        const own = networks.get(match.network)
        const others = [...networks.values()].filter((network) => network !== own)
        // One network's nodes may lag, so an orphan needs the word of all networks of its chain.
        let witness: NetworkDefinition | undefined
        for (const network of own === undefined ? others : [own, ...others]) {
          if (witness !== undefined && !areSiblings(plugins, witness, network)) continue
          if (place.chain === null && !(yield* readsChainOf(network, match, place, neighbours))) continue
          const wanted = confirmationsOn(confirmations, network.id)
          const fate = yield* ask(network, place, typeof wanted === "number" ? wanted : 0)
          if (fate.kind === "other_chain" || (fate.kind === "unsupported" && network !== own)) continue
          if (fate.kind === "unsure") return unsure(`network "${network.id}": ${fate.reason}`)
          if (fate.kind !== "orphaned") return { kind: fate.kind, network: network.id }
          witness ??= network
        }
        if (witness !== undefined) return { kind: "orphaned", network: witness.id }
        return unsure(
          place.chain === null
            ? `it names no chain, and no network's nodes confirm another applied match of "${match.network}"; check that a network reads that chain, and that all its nodes answer`
            : `no network reads its chain ${place.chain}; add one`,
        )
      },
    )

    const isConfirmed: ChainInquiry["isConfirmed"] = Effect.fnUntraced(
      function* (id, primary, confirmations) {
        const network = networks.get(id)
        const head = network && (yield* Cache.get(sources, network)).head
        const depth =
          typeof confirmations === "number" && head !== undefined
            ? yield* head
            : (yield* resources.networks).find((one) => one.id === id)?.waits?.depth
        const newest = depth ? newestConfirmed(depth, confirmations) : null
        return newest === null ? null : primary <= newest
      },
      Effect.orElseSucceed(() => null),
    )

    return { fateOf, isConfirmed }
  })
})
