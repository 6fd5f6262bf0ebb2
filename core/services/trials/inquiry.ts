/* Answers the questions of a repair: finds a network that reads a match's chain, and asks its nodes. */
import { Cache, Effect, Scope } from "effect"
import type { ChainInquiry, MatchFate } from "../../actions/repair/parts.ts"
import { confirmationsOn, newestConfirmed } from "../../model/confirmations.ts"
import { type EventPlace, placeOf } from "../../model/event-place.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Storage } from "../../storage/storage.ts"
import { Resources } from "../resources.ts"
import { fateOn, unsure } from "./fate.ts"

/** Makes the runtime's `OpenInquiry`. */
export const makeOpenInquiry = Effect.gen(function* () {
  const { catalog, secondarySources } = yield* Engine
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

    const hasAny = Effect.fnUntraced(function* (network: NetworkDefinition, places: ReadonlyArray<EventPlace>) {
      for (const place of places)
        if ((yield* ask(network, { ...place, transaction: null })).kind === "stands") return true
      return false
    })

    const fateOf: ChainInquiry["fateOf"] = Effect.fnUntraced(
      function* (match, neighbours, confirmations): Effect.fn.Return<MatchFate> {
        const place = placeOf(match.event)
        if (place === null) return { kind: "unsupported" }
        const own = networks.get(match.network)
        const others = [...networks.values()].filter((network) => network !== own)
        const landmarks = neighbours.flatMap(({ event }) => placeOf(event) ?? [])
        // A network that still holds the match has kept its chain. Otherwise its id may have gone to another one.
        const isHeld = (yield* Effect.orElseSucceed(storage.matchById(match.id), () => null)) !== null
        let doubt: MatchFate | undefined
        for (const network of own === undefined ? others : [own, ...others]) {
          // On a wrong chain, every payment would look like an orphan.
          const isRightChain =
            place.chain !== null || (network === own && isHeld) || (yield* hasAny(network, [...landmarks, place]))
          if (!isRightChain) continue
          const wanted = confirmationsOn(confirmations, network.id)
          const fate = yield* ask(network, place, typeof wanted === "number" ? wanted : 0)
          if (fate.kind === "other_chain" || (fate.kind === "unsupported" && network !== own)) continue
          if (fate.kind !== "unsure") return { kind: fate.kind, network: network.id }
          doubt ??= unsure(`network "${network.id}": ${fate.reason}`)
          if (network === own) break
        }
        const unknown =
          place.chain === null
            ? `it names no chain, and no network's nodes confirm another applied match of "${match.network}"; check that a network reads that chain, and that all its nodes answer`
            : `no network reads its chain ${place.chain}; add one`
        return doubt ?? unsure(unknown)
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
